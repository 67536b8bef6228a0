import type { Atom, Pid, Reference, Term } from "@isthmus/etf";
import type { TermBuilder } from "@isthmus/etf/internal";
import { coreError } from "../errors.ts";
import type { ProcessContext } from "./context.ts";
import { PidNumbers, pidNumber, References, referenceNumber } from "./identifiers.ts";
import type { LocalProcess } from "./local-process.ts";
import { Relations } from "./relations.ts";

/** An active alias. */
export interface Alias {
  readonly process: LocalProcess;
  readonly ref: Reference;
  /** Whether the alias is deactivated after its first message. */
  readonly once: boolean;
  readonly onMessage: ((message: Term) => void) | undefined;
  readonly builder?: TermBuilder | undefined;
}

/** Finds local processes by pid number, name or alias, and holds their links and monitors. */
export class Registry {
  readonly references: References;
  readonly relations: Relations;
  /**
   * Built-in versions of the OTP servers that every node has. An application can replace a built-in server by
   * registering its name.
   */
  readonly standIns = new Map<Atom, () => LocalProcess>();
  readonly #context: ProcessContext;
  readonly #maxProcesses: number;
  readonly #processes = new Map<number, LocalProcess>();
  readonly #names = new Map<Atom, LocalProcess>();
  /** Active aliases by reference number. */
  readonly #aliases = new Map<number, Alias>();
  readonly #numbers = new PidNumbers();

  constructor(context: ProcessContext, maxProcesses: number) {
    this.#context = context;
    this.#maxProcesses = maxProcesses;
    this.relations = new Relations(context);
    this.references = new References(context);
  }

  get size(): number {
    return this.#processes.size;
  }

  /**
   * Finds the live process with this pid. Returns undefined for a pid from another node or with an old
   * creation.
   */
  find(pid: Pid): LocalProcess | undefined {
    if (pid.node !== this.#context.self || pid.creation !== this.#context.creation) return undefined;
    return this.#processes.get(pidNumber(pid));
  }

  /** Returns a number for a new process. @throws IsthmusError `PROCESS_LIMIT` */
  number(): number {
    if (this.#processes.size >= this.#maxProcesses) {
      throw coreError(
        "PROCESS_LIMIT",
        `This node has reached its limit of ${this.#maxProcesses} processes. Raise maxProcesses, or find the code that spawns so many processes.`,
        { context: { limit: this.#maxProcesses } },
      );
    }
    return this.#numbers.next((number) => this.#processes.has(number));
  }

  add(process: LocalProcess): void {
    this.#processes.set(process.number, process);
  }

  /** Removes a process with its names and aliases. */
  remove(process: LocalProcess): void {
    this.#processes.delete(process.number);
    for (const name of [...process.names]) this.unregister(name);
    for (const number of process.aliases) this.#aliases.delete(number);
  }

  processes(): LocalProcess[] {
    return [...this.#processes.values()];
  }

  whereis(name: Atom): LocalProcess | undefined {
    return this.#names.get(name);
  }

  /** The process that receives signals sent to this name, which may be a built-in server. */
  receiver(name: Atom): LocalProcess | undefined {
    return this.#names.get(name) ?? this.standIns.get(name)?.();
  }

  /** @throws IsthmusError `NAME_TAKEN`, `PROCESS_DEAD` */
  register(name: Atom, process: LocalProcess): void {
    const holder = this.#names.get(name);
    if (holder === process) return;
    if (holder !== undefined) {
      throw coreError(
        "NAME_TAKEN",
        `The name ${name.text} is already registered to another process. Unregister the name first, or choose a different name.`,
        { context: { name: name.text } },
      );
    }
    if (!process.alive) {
      throw coreError(
        "PROCESS_DEAD",
        `${name.text} cannot be registered, because the process has already exited. Spawn a new process.`,
        { context: { name: name.text } },
      );
    }
    this.#names.set(name, process);
    process.names.add(name);
  }

  /** @returns whether the name was registered */
  unregister(name: Atom): boolean {
    this.#names.get(name)?.names.delete(name);
    return this.#names.delete(name);
  }

  registered(): string[] {
    return Array.from(this.#names.keys(), (name) => name.text);
  }

  addAlias(alias: Alias): void {
    const number = referenceNumber(alias.ref);
    this.#aliases.set(number, alias);
    alias.process.aliases.add(number);
  }

  /** @returns whether it was an active alias of this process */
  removeAlias(ref: Reference, process: LocalProcess): boolean {
    const number = this.references.number(ref);
    return process.aliases.delete(number) && this.#aliases.delete(number);
  }

  /** The active alias with this reference. */
  aliasOf(ref: Reference): Alias | undefined {
    const number = this.references.number(ref);
    return number === 0 ? undefined : this.#aliases.get(number);
  }
}
