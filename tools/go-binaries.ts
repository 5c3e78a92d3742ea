import { execFileSync } from "node:child_process";
import { copyFileSync, existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import type { Architecture } from "./architecture.ts";
import { cacheFolder } from "./cache-folder.ts";
import { condaPrograms } from "./conda-programs.ts";
import type { Released } from "./downloads/released-file.ts";
import { releasedPrograms } from "./downloads/released-programs.ts";

/** Programs that are built together from the Go module proxy, in a go.mod of their own: the requirements of others would collide. */
export interface GoModule {
  readonly name: string;
  /** Whether its programs have a folder of that name to themselves, so that several releases can be kept. */
  readonly hasOwnFolder?: boolean;
  /** The processor that the programs are for, if it is not this machine's. */
  readonly architecture?: Architecture;
  /** What `go get` is asked for, each as `path@version`. */
  readonly require: readonly string[];
  /** A module whose go.mod points at folders beside itself (`=> ./staging/…`); they are published as v0.<minor>.<patch>. */
  readonly staging?: string;
  readonly ldflags?: string;
  /** Build tags. */
  readonly tags?: string;
  /** Where their makers publish the same programs. */
  readonly released?: Released;
  /** Packages of conda-forge that hold the same programs, each as `name=version`. */
  readonly conda?: readonly string[];
  /** Go files of our own, for the package ".". */
  readonly sources?: readonly string[];
  readonly builds: readonly GoProgram[];
}

/** One program: its file name, its package, and how long two cores take for it the first time. */
export interface GoProgram {
  readonly name: string;
  readonly path: string;
  readonly seconds: number;
}

/** The folder in which programs end up. */
export function binFolder(): string {
  return join(cacheFolder(), "bin");
}

/** Where a program of a module is once it has been fetched. */
export function programPath(module: GoModule, name: string): string {
  return join(binFolder(), module.hasOwnFolder === true ? module.name : "", name);
}

/** Gets what is missing or of another version: from its release, else from conda-forge, else from source. Gives the folder of the programs. */
export function goBinaries(modules: readonly GoModule[]): string {
  const waiting = modules
    .filter((module) => !prebuiltBinaries(module))
    .map((module) => ({ module, missing: missingPrograms(module) }));
  if (waiting.length === 0) return binFolder();
  requireGo();
  const seconds = waiting.flatMap(({ missing }) => missing).reduce((sum, program) => sum + program.seconds, 0);
  const names = waiting.flatMap(({ missing }) => missing.map(({ name }) => name)).join(", ");
  console.log(`building ${names} (once, kept in ${binFolder()}; about ${duration(seconds)} on two cores)`);
  const startMs = performance.now();
  for (const { module, missing } of waiting) build(module, missing);
  if (waiting.length > 1) console.log(`all built in ${since(startMs)}`);
  return binFolder();
}

/** Gets what is missing from its release, else from conda-forge, and builds nothing. Returns whether all programs are there. */
export function prebuiltBinaries(module: GoModule): boolean {
  download(module);
  return hasBinaries(module) || install(module, missingPrograms(module));
}

/** Whether all programs of a module are in the cache. */
export function hasBinaries(module: GoModule): boolean {
  return missingPrograms(module).length === 0;
}

function missingPrograms(module: GoModule): readonly GoProgram[] {
  return module.builds.filter(({ name }) => isMissing(module, name));
}

/** The path of one program, for those who need none of the others. */
export function goBinary(modules: readonly GoModule[], program: string): string {
  const only = modules
    .map((module) => ({ ...module, builds: module.builds.filter(({ name }) => name === program) }))
    .find(({ builds }) => builds.length > 0);
  if (!only) throw new Error(`no module builds ${program}`);
  goBinaries([only]);
  return programPath(only, program);
}

/** The folder with the sources of one module, fetched if need be. */
export function goModuleSource(module: string): string {
  requireGo();
  const folder = join(cacheFolder(), "go");
  mkdirSync(folder, { recursive: true });
  return (JSON.parse(runGo(folder, ["mod", "download", "-json", module])) as { readonly Dir: string }).Dir;
}

/** What a program was built from, so that a changed version is built anew. */
function origin({ require, ldflags, tags = "", sources = [] }: GoModule): string {
  const built = tags === "" ? require : [...require, tags];
  return `${[...built, ldflags ?? "", ...sources.map((file) => readFileSync(file, "utf8"))].join("\n")}\n`;
}

function originFile(module: GoModule, name: string): string {
  return join(cacheFolder(), "go", `${module.hasOwnFolder === true ? `${module.name}-` : ""}${name}.origin`);
}

function isMissing(module: GoModule, name: string): boolean {
  if (!existsSync(programPath(module, name)) || !existsSync(originFile(module, name))) return true;
  return readFileSync(originFile(module, name), "utf8") !== origin(module);
}

function download(module: GoModule): void {
  const names = missingPrograms(module).map(({ name }) => name);
  if (module.released === undefined || names.length === 0) return;
  makeFolders();
  const { released, architecture } = module;
  releasedPrograms(
    (name, own) => released(name, architecture ?? own),
    names,
    (name, path) => putProgram(module, name, (fresh) => copyFileSync(path, fresh)),
  );
}

/** Takes the programs from conda-forge if that is possible here. */
function install(module: GoModule, missing: readonly GoProgram[]): boolean {
  if (module.conda === undefined) return false;
  const startMs = performance.now();
  const names = missing.map(({ name }) => name);
  makeFolders();
  const isDone = condaPrograms(module.conda, (folder) => {
    for (const name of names) putProgram(module, name, (fresh) => copyFileSync(join(folder, name), fresh));
  });
  if (!isDone) return false;
  console.log(`${names.join(", ")}: installed from conda-forge in ${since(startMs)}`);
  return true;
}

function makeFolders(): void {
  mkdirSync(binFolder(), { recursive: true });
  mkdirSync(join(cacheFolder(), "go"), { recursive: true });
}

/** An older Go than this cannot fetch the one that a module asks for, nor say so. */
const GO_MINOR_MIN = 21;

function requireGo(): void {
  const needed = "Go 1.24 or newer is needed to build programs from source: install it from https://go.dev/dl";
  let version: string;
  try {
    version = execFileSync("go", ["version"], { encoding: "utf8", stdio: ["ignore", "pipe", "ignore"] });
  } catch (error) {
    throw new Error(needed, { cause: error });
  }
  const minor = /go1\.(\d+)/.exec(version)?.[1];
  if (Number(minor) < GO_MINOR_MIN) throw new Error(`${needed} (this one: ${version.trim()})`);
}

function build(module: GoModule, missing: readonly GoProgram[]): void {
  const source = join(cacheFolder(), "go", module.name);
  mkdirSync(source, { recursive: true });
  mkdirSync(binFolder(), { recursive: true });
  const go = (...args: readonly string[]): string => runGo(source, args, module.architecture);
  writeFileSync(join(source, "go.mod"), `module ${module.name}-tools\n\ngo 1.24.0\n`);
  if (module.staging !== undefined) go("mod", "edit", ...stagingReplacements(module.staging, go));
  for (const file of module.sources ?? []) copyFileSync(file, join(source, basename(file)));
  if (module.require.length > 0) {
    console.log(`  ${module.name}: reading its modules …`);
    go("get", ...module.require);
  }
  for (const { name, path, seconds } of missing) {
    const startMs = performance.now();
    console.log(`  ${name}: building (up to ${duration(seconds)}) …`);
    const tags = module.tags === undefined ? [] : ["-tags", module.tags];
    putProgram(module, name, (fresh) => {
      go("build", "-trimpath", "-ldflags", module.ldflags ?? "-s -w", ...tags, "-o", fresh, path);
    });
    console.log(`  ${name}: built in ${since(startMs)}`);
  }
}

/** Made beside its place and renamed, so that an interrupted build leaves nothing that looks finished. */
function putProgram(module: GoModule, name: string, make: (fresh: string) => void): void {
  const fresh = join(binFolder(), `${name}.${String(process.pid)}.new`);
  make(fresh);
  mkdirSync(dirname(programPath(module, name)), { recursive: true });
  renameSync(fresh, programPath(module, name));
  writeFileSync(originFile(module, name), origin(module));
}

/** The `replace` lines which name the published release of every folder that the module's own go.mod points at. */
function stagingReplacements(staging: string, go: (...args: readonly string[]) => string): readonly string[] {
  const { GoMod: file } = JSON.parse(go("mod", "download", "-json", staging)) as { readonly GoMod: string };
  const version = staging.slice(staging.indexOf("@v1.") + "@v1.".length);
  const lines = readFileSync(file, "utf8").matchAll(/^\s*(?:replace )?(\S+) => \.\/staging\//gm);
  return Array.from(lines, ([, path = ""]) => `-replace=${path}=${path}@v0.${version}`);
}

function runGo(cwd: string, args: readonly string[], architecture?: Architecture): string {
  return execFileSync("go", args, {
    cwd,
    encoding: "utf8",
    maxBuffer: 16 << 20,
    stdio: ["ignore", "pipe", "pipe"],
    env: { ...process.env, GOFLAGS: "-mod=mod", CGO_ENABLED: "0", ...(architecture && { GOARCH: architecture }) },
  });
}

function since(startMs: number): string {
  return duration((performance.now() - startMs) / 1000);
}

function duration(seconds: number): string {
  return seconds < 90 ? `${seconds.toFixed(0)} s` : `${(seconds / 60).toFixed(1)} min`;
}
