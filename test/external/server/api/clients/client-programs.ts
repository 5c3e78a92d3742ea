import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { cacheFolder } from "#/tools/cache-folder.ts";
import { runGo } from "#/tools/programs/run-go.ts";

/** A test program for a third-party client library, with the commands that build it and run its checks. */
export interface ClientProgram {
  readonly name: string;
  /** Commands that have to be on the PATH. */
  readonly requiredCommands: readonly string[];
  /**
   * Downloads and builds any missing files in the cache folder. On failure, throws an error that includes the command's
   * output.
   */
  readonly build: (cache: string) => void;
  readonly command: (cache: string) => readonly [program: string, ...args: string[]];
  readonly environment?: (cache: string) => Readonly<Record<string, string>>;
}

const sourceFolder = import.meta.dirname;

/** All client programs. The dependency files in each program's folder pin the versions. */
export const CLIENT_PROGRAMS: readonly ClientProgram[] = [
  {
    name: "go (go.etcd.io/etcd/client/v3)",
    requiredCommands: ["go"],
    build: (cache) => {
      const env = { GOFLAGS: "-mod=readonly", CGO_ENABLED: "0" };
      runGo(join(sourceFolder, "go"), ["build", "-trimpath", "-o", join(cache, "checks"), "."], env);
    },
    command: (cache) => [join(cache, "checks")],
  },
  {
    name: "java (jetcd-core)",
    requiredCommands: ["mvn", "java"],
    build: (cache) => {
      const plugin = "org.apache.maven.plugins:maven-dependency-plugin:build-classpath";
      const maven = ["-B", "-q", `-Dbuild.folder=${cache}`, "compile", plugin];
      run(["mvn", ...maven, `-Dmdep.outputFile=${join(cache, "classpath")}`], join(sourceFolder, "jetcd"));
    },
    command: (cache) => {
      const classpath = [join(cache, "classes"), readFileSync(join(cache, "classpath"), "utf8").trim()].join(":");
      return ["java", "-cp", classpath, "io.kvorum.ClientChecks"];
    },
  },
  {
    name: "python (etcd3)",
    requiredCommands: ["python3"],
    build: (cache) => {
      const folder = join(sourceFolder, "python");
      const requirements = join(folder, "requirements.txt");
      // A virtual environment keeps the Python that created it.
      const wanted = run(["python3", "--version"], folder) + readFileSync(requirements, "utf8");
      const installedMarker = join(cache, "installed.txt");
      if (existsSync(installedMarker) && readFileSync(installedMarker, "utf8") === wanted) return;
      run(["python3", "-m", "venv", "--clear", join(cache, "venv")], folder);
      run([join(cache, "venv/bin/pip"), "install", "--quiet", "-r", requirements], folder);
      writeFileSync(installedMarker, wanted);
    },
    command: (cache) => [join(cache, "venv/bin/python"), join(sourceFolder, "python/checks.py")],
  },
  {
    name: "rust (etcd-client)",
    requiredCommands: ["cargo"],
    build: (cache) => {
      const env = { CARGO_TARGET_DIR: cache };
      const protocPathArgs = ["--no-default-features", "--features", "protoc", "--bin", "protoc-path"];
      const protoc = run(
        ["cargo", "run", "--quiet", "--locked", ...protocPathArgs],
        join(sourceFolder, "rust"),
        env,
      ).trim();
      run(["cargo", "build", "--quiet", "--locked", "--bin", "checks"], join(sourceFolder, "rust"), {
        ...env,
        PROTOC: protoc,
      });
    },
    command: (cache) => [join(cache, "debug/checks")],
  },
  {
    name: "node (npm etcd3)",
    requiredCommands: ["npm"],
    build: (cache) => {
      const manifest = readFileSync(join(sourceFolder, "npm-etcd3/package.json"), "utf8");
      const copy = join(cache, "package.json");
      const isInstalled = existsSync(join(cache, "node_modules/etcd3")) && existsSync(copy);
      if (isInstalled && readFileSync(copy, "utf8") === manifest) return;
      writeFileSync(copy, manifest);
      run(["npm", "install", "--no-audit", "--no-fund", "--silent"], cache);
    },
    command: () => [process.execPath, join(sourceFolder, "npm-etcd3/checks.mjs")],
    environment: (cache) => ({ CHECK_MODULES: cache }),
  },
];

/** Creates and returns the folder that caches a program's downloads and builds. */
export function programCacheFolder({ name }: ClientProgram): string {
  const folder = join(cacheFolder(), "clients", name.split(" ")[0] ?? name);
  mkdirSync(folder, { recursive: true });
  return folder;
}

const BUILD_TIMEOUT_MS = 15 * 60_000;

function run(command: readonly string[], cwd: string, env: Readonly<Record<string, string>> = {}): string {
  const [program = "", ...args] = command;
  const { status, stdout, stderr, error } = spawnSync(program, args, {
    cwd,
    encoding: "utf8",
    timeout: BUILD_TIMEOUT_MS,
    maxBuffer: 64 << 20,
    env: { ...process.env, ...env },
  });
  if (status === 0) return stdout;
  throw new Error(`${command.join(" ")} failed:\n${stdout}${stderr}${error?.message ?? ""}`);
}
