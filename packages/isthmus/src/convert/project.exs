# The files and modules of the project that the given file belongs to.
defmodule Project do
  @traits [
    application: ~S"use Application\b",
    starts: ~S"Cluster\.Supervisor|DNSCluster",
    configures: ~S"import Config\s*\n|\bConfig\.config\b"
  ]

  def file, do: Run.cached(:file, fn -> Path.expand(hd(System.argv())) end)

  # The folder of the nearest mix.exs, or of the umbrella project that holds its configuration.
  def root do
    Run.cached(:root, fn ->
      own = file() |> Path.split() |> Enum.scan(&Path.join(&2, &1)) |> Enum.filter(&File.exists?("#{&1}/mix.exs")) |> List.last()

      shares? =
        own && (File.read!("#{own}/mix.exs") =~ "../../config" or (own =~ ~r"/apps/[^/]+$" and not File.dir?("#{own}/config")))

      if shares? && File.dir?("#{own}/../../config"), do: Path.expand("../..", own), else: own
    end)
  end

  # Lists the umbrella applications that are not dependencies of the application being converted. They may belong to
  # another release.
  def siblings do
    Run.cached(:siblings, fn ->
      all = Enum.map(files("apps/*/mix.exs"), &Path.dirname/1)
      own = Enum.filter(all, &String.starts_with?(file(), &1 <> "/"))
      if own == [], do: [], else: all -- with_dependencies(own, all)
    end)
  end

  defp with_dependencies(folders, all) do
    text = Enum.map_join(folders, &String.replace(File.read!("#{&1}/mix.exs"), ~r/^\s*#.*/m, ""))
    more = Enum.filter(all -- folders, &(text =~ ~r/\{\s*:#{Regex.escape(Path.basename(&1))}\s*,/))
    if more == [], do: folders, else: with_dependencies(folders ++ more, all)
  end

  def sibling?(path), do: Enum.any?(siblings(), &String.starts_with?(path, &1 <> "/"))

  # The first place where `key:` appears in the configuration that has been read so far.
  def place_of(key) do
    Enum.find_value(Enum.filter(files("config/**/*.exs"), &read?/1), fn path ->
      lines = String.split(File.read!(path), "\n")
      index = Enum.find_index(lines, &(&1 =~ ~r/^[^#]*\b#{Regex.escape("#{key}")}"?:\s/))
      index && "#{Path.relative_to(path, root())}:#{index + 1}"
    end)
  end

  def files(pattern) do
    Run.cached({:files, root(), pattern}, fn ->
      for root <- List.wrap(root()), path <- :filelib.wildcard(~c"#{pattern}", ~c"#{root}"), do: Path.join(root, path)
    end)
  end

  # Maps each module of the project to its file and to the @traits that the file's text matches.
  def index do
    Run.cached(:index, fn ->
      for path <- Enum.flat_map(~w(lib config apps/*/lib), &files("#{&1}/**/*.{ex,exs}")) ++ [file()],
          text = File.read!(path),
          traits = for({trait, sign} <- @traits, text =~ Regex.compile!(sign), do: trait),
          [_, name] <- Regex.scan(~r/defmodule[ (]+([\w.]+)/, text),
          into: %{},
          do: {Module.concat([name]), {path, traits}}
    end)
  end

  def has?(module, trait), do: trait in elem(index()[module] || {nil, []}, 1)

  # Whether the AST node may be an alias of a module that has one of the @traits.
  def names?({:__aliases__, _, names}, trait) do
    all = Run.cached(trait, fn -> for {module, _} <- index(), has?(module, trait), do: last(module) end)
    List.last(names) in all
  end

  def names?(_, _), do: false
  def last(name), do: name |> inspect() |> String.split([".", ":"]) |> List.last() |> String.to_atom()

  def define(name, {_, _, _, %{module: module}} = clause),
    do: Process.put({:def, module}, Run.all({:def, module}) ++ [{name, clause}])

  # A module's function clauses, by function name.
  def functions(module) do
    with %{^module => {path, _}} <- index(), do: Run.once({:file, path}, fn -> Interpreter.statement(code(path), scope(path)) end)
    Run.all({:def, module})
  end

  def clauses(module, name), do: Keyword.get_values(functions(module), name)
  def scope(path), do: %{module: nil, file: path, imports: [], wanted: fn _ -> false end}
  def read?(path), do: :persistent_term.get({:code, path}, false) != false

  def code(path) do
    Run.cached({:code, path}, fn ->
      file = Path.relative_to(path, root() || Path.dirname(path))
      code = path |> File.read!() |> String.trim_leading("\uFEFF") |> Code.string_to_quoted!(file: path, columns: true)
      Macro.prewalk(code, &Macro.update_meta(unqualified(&1), fn meta -> [{:file, file} | meta] end))
    end)
  rescue
    error in UnicodeConversionError -> exit({:error, "ELIXIR_INVALID", "#{path} is not UTF-8: #{error.message}."})
    error -> exit({:error, "ELIXIR_INVALID", Exception.message(error)})
  end

  defp unqualified({{:., _, [{_, _, [:Config]}, :config]}, meta, [_, _ | _] = arguments}), do: {:config, meta, arguments}
  defp unqualified(code), do: code
end
