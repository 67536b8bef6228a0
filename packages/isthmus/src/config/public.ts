// The public types and functions of the configuration loader. Programs that were written before function
// routes existed expect every route to have a `name`. To keep these programs compiling, the route type is a
// type parameter whose default has a `name`.
import type { AnyRouteOptions, RouteOptions } from "@isthmus/bridge";
import * as config from "./config.ts";
import type { LoadOptions } from "./load.ts";

/**
 * A checked isthmus.yaml, ready to run. If your files have function routes, declare it as
 * `BridgeConfig<AnyRouteOptions>`.
 */
export interface BridgeConfig<Route extends AnyRouteOptions = RouteOptions> extends config.BridgeConfig {
  /** Every route of the file, in order. A function route has no `name`. */
  readonly routes: readonly Route[];
}

/**
 * Loads an isthmus.yaml.
 * @throws IsthmusError `CONFIG_UNREADABLE`; `CONFIG_INVALID` with every problem of the file
 */
export function loadConfig(file: string, options?: LoadOptions): Promise<BridgeConfig> {
  return config.loadConfig(file, options) as Promise<BridgeConfig>;
}

/**
 * Parses the text of an isthmus.yaml. It reads the files that the text names, but starts nothing.
 * @throws IsthmusError `CONFIG_INVALID` with every problem of the file
 */
export function parseConfig(text: string, options: config.ParseConfigOptions): Promise<BridgeConfig> {
  return config.parseConfig(text, options) as Promise<BridgeConfig>;
}
