defmodule Shop.MixProject do
      use Mix.Project
      def project, do: [app: :shop, version: "1.0.0", deps: [{:isthmus_beam, path: "/work/node/beam"}]]
    end