apiVersion: v2
name: isthmus
description: A bridge between Erlang and Elixir clusters, by itself or as a pool
version: 0.14.0
appVersion: 0.14.0
