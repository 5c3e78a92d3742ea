import { execFileSync } from "node:child_process";
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { basename, dirname, join } from "node:path";
import type { Architecture } from "../release/architecture.ts";
import { cacheFolder } from "../cache-folder.ts";
import { withCondaPrograms } from "./conda-programs.ts";
import type { ReleaseLayout } from "../downloads/released-file.ts";
import { downloadReleasedPrograms } from "../downloads/released-programs.ts";
import { runGo } from "./run-go.ts";

/**
 * Programs that are built together from the Go module proxy. Each group has its own go.mod, because the requirements of
 * different groups would conflict.
 */
export interface GoModule {
  readonly name: string;
  /** Whether the programs go into a subfolder named after the module, so that several releases can be cached. */
  readonly hasOwnFolder?: boolean;
  /** The target architecture, if it differs from this machine's. */
  readonly architecture?: Architecture;
  /** The arguments for `go get`, each as `path@version`. */
  readonly require: readonly string[];
  /**
   * A module whose go.mod replaces dependencies with local folders (`=> ./staging/…`). Those dependencies are published
   * as v0.<minor>.<patch>.
   */
  readonly staging?: string;
  /** The release of Go that builds the programs, if it is not the installed one. Go downloads it. */
  readonly toolchain?: string;
  readonly ldflags?: string;
  /** Build tags. */
  readonly tags?: string;
  /** The layout of the official release from which the same programs can be downloaded. */
  readonly releaseLayout?: ReleaseLayout;
  /** conda-forge packages that contain the same programs, each as `name=version`. */
  readonly conda?: readonly string[];
  /** Go source files from this repository, which form the package ".". */
  readonly sources?: readonly string[];
  readonly builds: readonly GoProgram[];
}

/** One program: its file name and its Go package. */
export interface GoProgram {
  readonly name: string;
  readonly path: string;
  /** Whether the program is the package's tests. */
  readonly isTest?: boolean;
}

/** Tests find their data files by the paths of their sources, so those are not trimmed. */
const BUILD_TESTS = ["test", "-c", "-vet=off", "-gcflags=all=-dwarf=false"] as const;
const BUILD_PROGRAM = ["build", "-trimpath"] as const;

const GO_ENVIRONMENT = { GOFLAGS: "-mod=mod", CGO_ENABLED: "0" } as const;

/** Returns the cache folder for programs. */
export function binFolder(): string {
  return join(cacheFolder(), "bin");
}

/** Returns the path that a module's program has in the cache. */
export function programPath(module: GoModule, name: string): string {
  return join(binFolder(), module.hasOwnFolder === true ? module.name : "", name);
}

/**
 * Fetches the programs that are missing or have another version, and returns their folder. Tries the official release
 * first, then conda-forge, and then a build from source.
 */
export function goBinaries(modules: readonly GoModule[]): string {
  const toBuild = modules
    .filter((module) => !fetchPrebuiltBinaries(module))
    .map((module) => ({ module, missing: missingPrograms(module) }));
  if (toBuild.length === 0) return binFolder();
  requireGo();
  const names = toBuild.flatMap(({ missing }) => missing.map(({ name }) => name)).join(", ");
  console.log(`building ${names} from source, which can take many minutes (once, kept in ${binFolder()})`);
  const startMs = performance.now();
  for (const { module, missing } of toBuild) build(module, missing);
  if (toBuild.length > 1) console.log(`all built in ${formatElapsed(startMs)}`);
  return binFolder();
}

/**
 * Fetches missing programs from the official release or else from conda-forge, without building. Returns whether all
 * programs are in the cache.
 */
export function fetchPrebuiltBinaries(module: GoModule): boolean {
  download(module);
  return hasBinaries(module) || installFromConda(module, missingPrograms(module));
}

/** Checks whether all programs of a module are in the cache. */
export function hasBinaries(module: GoModule): boolean {
  return missingPrograms(module).length === 0;
}

function missingPrograms(module: GoModule): readonly GoProgram[] {
  return module.builds.filter(({ name }) => isMissing(module, name));
}

/** Fetches a single program and returns its path. */
export function goBinary(modules: readonly GoModule[], program: string): string {
  const selected = modules
    .map((module) => ({ ...module, builds: module.builds.filter(({ name }) => name === program) }))
    .find(({ builds }) => builds.length > 0);
  if (!selected) throw new Error(`no module builds ${program}`);
  goBinaries([selected]);
  return programPath(selected, program);
}

/** Returns the source folder of a Go module, and downloads the module if necessary. */
export function goModuleSource(module: string): string {
  requireGo();
  const folder = join(cacheFolder(), "go");
  mkdirSync(folder, { recursive: true });
  return (JSON.parse(runGo(folder, ["mod", "download", "-json", module], GO_ENVIRONMENT)) as { readonly Dir: string })
    .Dir;
}

/**
 * Returns a description of the inputs of a build. A program is fetched or built again when this description changes.
 */
function buildInputs({ require, ldflags, tags, toolchain, sources = [] }: GoModule): string {
  const requirements = [...require, tags, toolchain].filter(Boolean);
  return `${[...requirements, ldflags ?? "", ...sources.map((file) => readFileSync(file, "utf8"))].join("\n")}\n`;
}

function buildInputsFile(module: GoModule, name: string): string {
  return join(cacheFolder(), "go", `${module.hasOwnFolder === true ? `${module.name}-` : ""}${name}.origin`);
}

function isMissing(module: GoModule, name: string): boolean {
  if (!existsSync(programPath(module, name)) || !existsSync(buildInputsFile(module, name))) return true;
  return readFileSync(buildInputsFile(module, name), "utf8") !== buildInputs(module);
}

function download(module: GoModule): void {
  const names = missingPrograms(module).map(({ name }) => name);
  if (module.releaseLayout === undefined || names.length === 0) return;
  makeFolders();
  const { releaseLayout, architecture } = module;
  downloadReleasedPrograms(
    (name, defaultArchitecture) => releaseLayout(name, architecture ?? defaultArchitecture),
    names,
    (name, path) => installProgram(module, name, (tempPath) => copyFileSync(path, tempPath)),
  );
}

/** Installs the programs from conda-forge. Returns false if that is not possible. */
function installFromConda(module: GoModule, missing: readonly GoProgram[]): boolean {
  if (module.conda === undefined) return false;
  const startMs = performance.now();
  const names = missing.map(({ name }) => name);
  makeFolders();
  const isInstalled = withCondaPrograms(module.conda, (folder) => {
    for (const name of names) installProgram(module, name, (tempPath) => copyFileSync(join(folder, name), tempPath));
  });
  if (!isInstalled) return false;
  console.log(`${names.join(", ")}: installed from conda-forge in ${formatElapsed(startMs)}`);
  return true;
}

function makeFolders(): void {
  mkdirSync(binFolder(), { recursive: true });
  mkdirSync(join(cacheFolder(), "go"), { recursive: true });
}

const MIN_GO_MINOR = 27;

function requireGo(): void {
  const message = `Go 1.${String(MIN_GO_MINOR)} or newer is needed to build programs from source: install it from https://go.dev/dl`;
  let version: string;
  try {
    version = execFileSync("go", ["version"], { encoding: "utf8", stdio: ["ignore", "pipe", "ignore"] });
  } catch (error) {
    throw new Error(message, { cause: error });
  }
  const minor = /go1\.(\d+)/.exec(version)?.[1];
  if (Number(minor) < MIN_GO_MINOR) throw new Error(`${message} (this one: ${version.trim()})`);
}

function build(module: GoModule, missing: readonly GoProgram[]): void {
  const source = join(cacheFolder(), "go", module.name);
  mkdirSync(source, { recursive: true });
  mkdirSync(binFolder(), { recursive: true });
  const env = {
    ...GO_ENVIRONMENT,
    ...(module.architecture && { GOARCH: module.architecture }),
    ...(module.toolchain && { GOTOOLCHAIN: `go${module.toolchain}` }),
  };
  const go = (...args: readonly string[]): string => runGo(source, args, env);
  // `go get` raises this version to the one that the program asks for, so the program keeps the defaults of its releases.
  writeFileSync(join(source, "go.mod"), `module ${module.name}-tools\n\ngo 1.24.0\n`);
  if (module.staging !== undefined) go("mod", "edit", ...stagingReplacements(module.staging, go));
  // A file that the module has dropped must not stay in the build.
  for (const file of readdirSync(source)) if (file.endsWith(".go")) rmSync(join(source, file));
  for (const file of module.sources ?? []) copyFileSync(file, join(source, basename(file)));
  if (module.require.length > 0) {
    console.log(`  ${module.name}: downloading its Go modules …`);
    go("get", ...module.require);
  }
  for (const { name, path, isTest } of missing) {
    const startMs = performance.now();
    console.log(`  ${name}: building …`);
    const tags = module.tags === undefined ? [] : ["-tags", module.tags];
    installProgram(module, name, (tempPath) => {
      go(
        ...(isTest ? BUILD_TESTS : BUILD_PROGRAM),
        "-ldflags",
        module.ldflags ?? "-s -w",
        ...tags,
        "-o",
        tempPath,
        path,
      );
    });
    console.log(`  ${name}: built in ${formatElapsed(startMs)}`);
  }
}

/**
 * Writes a program to a temporary path and renames it, so that an interrupted build leaves nothing that looks complete.
 */
function installProgram(module: GoModule, name: string, write: (tempPath: string) => void): void {
  const tempPath = join(binFolder(), `${name}.${String(process.pid)}.new`);
  write(tempPath);
  mkdirSync(dirname(programPath(module, name)), { recursive: true });
  renameSync(tempPath, programPath(module, name));
  writeFileSync(buildInputsFile(module, name), buildInputs(module));
}

/** Returns `-replace` flags that map each staging folder in the module's go.mod to its published release. */
function stagingReplacements(staging: string, go: (...args: readonly string[]) => string): readonly string[] {
  const { GoMod: file } = JSON.parse(go("mod", "download", "-json", staging)) as { readonly GoMod: string };
  const version = staging.slice(staging.indexOf("@v1.") + "@v1.".length);
  const lines = readFileSync(file, "utf8").matchAll(/^\s*(?:replace )?(\S+) => \.\/staging\//gm);
  return Array.from(lines, ([, path = ""]) => `-replace=${path}=${path}@v0.${version}`);
}

function formatElapsed(startMs: number): string {
  const seconds = (performance.now() - startMs) / 1000;
  return seconds < 90 ? `${seconds.toFixed(0)} s` : `${(seconds / 60).toFixed(1)} min`;
}
