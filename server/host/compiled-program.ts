import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { Script } from "node:vm";

/** What a file of CommonJS is, once it is wrapped. */
type ModuleFunction = (exports: object, require: Require, module: Module, filename: string, dirname: string) => void;
type Require = (name: string) => unknown;

interface Module {
  exports: object;
  readonly script: Script;
}

/** Beside a file of the program, with this after its name: V8's bytecode for it. */
const COMPILED = ".compiled";

/**
 * The bundled program in a folder, which runs from the bytecode that the build has left there (`tools/compile-ahead`). Node's own compile
 * cache is made before a file runs, so it lacks nearly all functions: V8 compiles each at its first call, a fifth of a member's start.
 * V8 refuses bytecode of another release or other flags, and then compiles as usual.
 */
export class CompiledProgram {
  readonly #folder: string;
  readonly #modules = new Map<string, Module>();
  readonly #requireOther: Require;

  constructor(folder: string) {
    this.#folder = folder;
    this.#requireOther = createRequire(join(folder, "/"));
  }

  /** As `require` in that folder, which has no folders in it. */
  readonly require = (name: string): unknown => {
    if (!name.startsWith("./")) return this.#requireOther(name);
    const path = join(this.#folder, name);
    return (this.#modules.get(path) ?? this.#run(path)).exports;
  };

  /** The files that have run so far, and whether each had bytecode that V8 took. */
  get files(): readonly { readonly path: string; readonly isCompiled: boolean }[] {
    return [...this.#modules].map(([path, { script }]) => ({ path, isCompiled: script.cachedDataRejected === false }));
  }

  /** Writes the bytecode of all functions that have run so far. */
  save(): void {
    for (const [path, { script }] of this.#modules) writeFileSync(path + COMPILED, script.createCachedData());
  }

  #run(path: string): Module {
    // On the file's first line, so that stack traces count right.
    const source = `(function (exports, require, module, __filename, __dirname) { ${readFileSync(path, "utf8")}\n})`;
    const compiled = existsSync(path + COMPILED) ? { cachedData: readFileSync(path + COMPILED) } : {};
    const module = { exports: {}, script: new Script(source, { filename: path, ...compiled }) };
    this.#modules.set(path, module);
    (module.script.runInThisContext() as ModuleFunction)(module.exports, this.require, module, path, this.#folder);
    return module;
  }
}
