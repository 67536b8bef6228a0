defmodule Isthmus.Worker.Error do
  @moduledoc """
  Says why a request to a worker has failed.

  `:reason` is the reason with which `Isthmus.Worker.call/3` exits. If the handler threw an error, `:message`, `:name`,
  `:code` and `:stack` are those of the JavaScript error. Otherwise the last three are `nil`.
  Through a bridge, only `:name` and `:code` are known, and the rest is in the worker's own log.
  """
  require Logger

  defexception [:reason, :message, :name, :code, :stack]

  @type t :: %__MODULE__{
          reason: term,
          message: String.t(),
          name: String.t() | nil,
          code: String.t() | integer | nil,
          stack: String.t() | nil
        }

  @doc false
  @spec new(term) :: t
  def new({:"$error", reason, name, code, stack, logged?}) do
    # A worker that runs elsewhere has no supervisor to log its errors.
    unless logged?, do: Logger.error("A worker's handler failed: #{stack}")
    %{new(reason) | name: name, code: code, stack: if(match?({:js_error, _}, reason), do: stack)}
  end

  def new({:"$no_workers", nil}), do: new({:not_started, :no_workers})

  def new({:"$no_workers", failure}) when is_binary(failure),
    do: %__MODULE__{reason: {:not_started, :no_workers}, message: "no worker is running. " <> failure}

  def new({:"$too_many_bytes", limit}) do
    message =
      "the request was refused, because the waiting requests exceed the pool's limit of #{div(limit, 1024 * 1024)} MiB " <>
        "for each program. Send fewer large requests at once, or pass a file's path instead of its bytes"

    %__MODULE__{reason: {:not_started, :overloaded}, message: message}
  end

  def new(:"$queue_timeout"),
    do: %__MODULE__{reason: :timeout, message: "the request timed out in the queue, because all programs were busy"}

  def new(reason), do: %__MODULE__{reason: reason, message: describe(reason)}

  defp describe({:js_error, message}) when is_binary(message), do: message
  defp describe({:unknown_request, name}), do: "the worker has no handler named #{inspect(name)}"
  defp describe(:unknown_request), do: "a request must be an atom, or a tuple that starts with an atom"
  defp describe({:not_started, :overloaded}), do: "the request was refused, because all workers are overloaded"
  defp describe({:not_started, :no_workers}), do: "no worker became available within the timeout"
  defp describe(:timeout), do: "the worker did not answer within the timeout"
  defp describe(:noconnection), do: "the worker stopped or disconnected before it answered"
  defp describe(reason), do: "the request failed with #{inspect(reason)}"
end
