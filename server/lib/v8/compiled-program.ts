import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { Script } from "node:vm";
import { crc32 } from "node:zlib";

/** The function that wraps a CommonJS file. */
type ModuleFunction = (exports: object, require: Require, module: Module, filename: string, dirname: string) => void;
type Require = (name: string) => unknown;

interface Module {
  exports: object;
  readonly script: Script;
  /** The checksum of the source file and of Node's version, platform and architecture. */
  readonly checksum: number;
}

/** The suffix of the bytecode file next to each source file. It contains a checksum followed by V8's bytecode. */
const BYTECODE_SUFFIX = ".compiled";
const CHECKSUM_BYTES = 4;

/**
 * Loads the bundled program from a folder, using the V8 bytecode that the build saved there (`tools/build/compile-ahead.ts`).
 * Node's own compile cache is created before a file runs, so it lacks nearly all functions. V8 would then compile each
 * function on its first call, which takes a fifth of a member's startup time.
 *
 * Bytecode whose checksum does not match is ignored. V8 itself checks only its flags and the source's length, and
 * crashes on corrupt bytecode.
 */
export class CompiledProgram {
  readonly #folder: string;
  readonly #modules = new Map<string, Module>();
  readonly #requireExternal: Require;

  constructor(folder: string) {
    this.#folder = folder;
    this.#requireExternal = createRequire(join(folder, "/"));
  }

  /** Works like `require` in the program's folder, which has no subfolders. */
  readonly require = (name: string): unknown => {
    if (!name.startsWith("./")) return this.#requireExternal(name);
    const path = join(this.#folder, name);
    return (this.#modules.get(path) ?? this.#run(path)).exports;
  };

  /** The files that have run so far, and whether V8 accepted the bytecode of each. */
  get files(): readonly { readonly path: string; readonly isCompiled: boolean }[] {
    return [...this.#modules].map(([path, { script }]) => ({ path, isCompiled: script.cachedDataRejected === false }));
  }

  /** Writes the bytecode of all functions that have run so far. */
  save(): void {
    for (const [path, { script, checksum }] of this.#modules) {
      const bytecode = script.createCachedData();
      const header = Buffer.alloc(CHECKSUM_BYTES);
      header.writeUInt32BE(crc32(bytecode, checksum));
      writeFileSync(path + BYTECODE_SUFFIX, Buffer.concat([header, bytecode]));
    }
  }

  #run(path: string): Module {
    const file = readFileSync(path);
    const checksum = crc32(file, crc32(`${process.version} ${process.platform} ${process.arch}`));
    // The wrapper shares the file's first line, so that line numbers in stack traces stay correct.
    const source = `(function (exports, require, module, __filename, __dirname) { ${file.toString()}\n})`;
    const script = new Script(source, { filename: path, cachedData: readBytecode(path, checksum) });
    const module = { exports: {}, script, checksum };
    this.#modules.set(path, module);
    (script.runInThisContext() as ModuleFunction)(module.exports, this.require, module, path, this.#folder);
    return module;
  }
}

function readBytecode(path: string, checksum: number): Buffer | undefined {
  if (!existsSync(path + BYTECODE_SUFFIX)) return undefined;
  const file = readFileSync(path + BYTECODE_SUFFIX);
  const bytecode = file.subarray(CHECKSUM_BYTES);
  return bytecode.length > 0 && file.readUInt32BE() === crc32(bytecode, checksum) ? bytecode : undefined;
}
