defmodule Isthmus.Worker.Watch do
  @moduledoc false
  # Notices when the files of the option `:watch` change.
  #
  # The BEAM reports a file's times in whole seconds, so two edits can look like one. We therefore also compare the
  # contents of a file for as long as it is that fresh.

  @fresh_seconds 2

  @type t :: %{paths: [Path.t()], stats: map, sums: map}

  @spec new([Path.t()], Path.t()) :: t
  def new(paths, folder), do: look(Enum.map(paths, &Path.absname(&1, Path.absname(folder))))

  @spec check(t) :: {:same | :changed, t}
  def check(old) do
    new = look(old.paths)
    same? = new.stats == old.stats and Enum.all?(old.sums, fn {path, sum} -> sum == (new.sums[path] || sum(path)) end)
    {if(same?, do: :same, else: :changed), new}
  end

  @doc "Whether there are watched files, and every watched path exists."
  @spec complete?(t) :: boolean
  def complete?(watch), do: watch.stats != %{} and Enum.all?(watch.paths, &File.exists?/1)

  defp look(paths) do
    fresh = System.os_time(:second) - @fresh_seconds
    stats = Map.new(Enum.flat_map(paths, &files(&1, [])))

    %{
      paths: paths,
      stats: stats,
      sums: for({path, stat} <- stats, stat.ctime >= fresh, into: %{}, do: {path, sum(path)})
    }
  end

  # `parents` keeps a symbolic link from leading us in a circle.
  defp files(path, parents) do
    with {:ok, %{type: :directory} = stat} <- File.stat(path, time: :posix),
         folder = {stat.major_device, stat.inode},
         false <- folder in parents,
         {:ok, names} <- File.ls(path) do
      Enum.flat_map(names, &files(Path.join(path, &1), [folder | parents]))
    else
      {:ok, %{type: :regular} = stat} -> [{path, Map.take(stat, [:mtime, :ctime, :size, :inode])}]
      _ -> []
    end
  end

  defp sum(path), do: with({:ok, bytes} <- File.read(path), do: :erlang.crc32(bytes))
end
