import { execFileSync } from "node:child_process";
import { cpSync, globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { KVORUM_VERSION } from "../../server/lib/base/versions.ts";
import { repositoryRoot } from "../repository-root.ts";

/**
 * Builds the npm package @kvorum/client from server/client. It runs as `node tools/build/client-package.ts` and as part of
 * `npm run build`. The result in dist/packages/client is ready for `npm pack` and `npm publish`.
 */
const SERVER = join(repositoryRoot, "server");

/**
 * The exports of the package's main module. Each source module contributes either all of its exports or only the listed
 * ones.
 */
const EXPORTS: Readonly<Record<string, readonly string[] | "all">> = {
  "client/client": "all",
  "client/calls": ["type CallOptions", "type DuplexStream", "type ResponseStream"],
  "client/client-tls": ["type ClientTls", "type ClientTlsFiles"],
  "client/endpoints": ["type Keepalive"],
  "client/login": ["type UserLogin"],
  "client/compacted-error": "all",
  "client/watch-refused-error": "all",
  "client/watch-changes": "all",
  "client/kept-lease": "all",
  "client/acquire-with-lease": ["type TurnOptions"],
  "client/lock": "all",
  "client/election": "all",
  "client/entry": "all",
  "client/prefix-end": "all",
  "client/key-space": "all",
  "client/transaction": ["type Condition", "type Operation", "type Transaction"],
  "client/timing": ["type Timing"],
};

/** The package's runtime dependencies. Their versions come from the repository's package.json. */
const DEPENDENCIES = ["@bufbuild/protobuf", "@grpc/grpc-js"] as const;

/** Builds the package in a folder. Anything else in the folder is deleted. */
export function buildClientPackage(folder: string, flags: readonly string[] = []): void {
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  compile(folder, flags);
  // The generated code is JavaScript, which the compiler does not copy.
  cpSync(join(SERVER, "lib/proto/gen"), join(folder, "lib/proto/gen"), { recursive: true });
  for (const path of globSync("**/*.d.ts", { cwd: folder })) rewriteImportExtensions(join(folder, path));
  const index = Object.entries(EXPORTS).map(([module, names]) => {
    const clause = names === "all" ? "*" : `{ ${names.join(", ")} }`;
    return { module, clause, hasValues: names === "all" || names.some((name) => !name.startsWith("type ")) };
  });
  const lines = (entries: typeof index): string =>
    entries.map(({ module, clause }) => `export ${clause} from "./${module}.js";\n`).join("");
  writeFileSync(join(folder, "index.d.ts"), lines(index));
  writeFileSync(join(folder, "index.js"), lines(index.filter(({ hasValues }) => hasValues)));
  writeFileSync(join(folder, "package.json"), `${JSON.stringify(manifest(), undefined, 2)}\n`);
  cpSync(join(SERVER, "client/README.md"), join(folder, "README.md"));
  cpSync(join(repositoryRoot, "LICENSE"), join(folder, "LICENSE"));
}

/** Compiles only the exported modules and the modules that they import. */
function compile(folder: string, flags: readonly string[]): void {
  const config = join(folder, "tsconfig.json");
  writeFileSync(
    config,
    JSON.stringify({
      extends: join(repositoryRoot, "tsconfig.build.json"),
      compilerOptions: {
        declaration: true,
        rootDir: SERVER,
        outDir: folder,
        typeRoots: [join(repositoryRoot, "node_modules/@types")],
      },
      files: Object.keys(EXPORTS).map((module) => join(SERVER, `${module}.ts`)),
      include: [],
    }),
  );
  const tsc = join(repositoryRoot, "node_modules/.bin/tsc");
  execFileSync(tsc, ["-p", config, ...flags], { cwd: repositoryRoot, stdio: "inherit" });
  rmSync(config);
}

/**
 * Changes `.ts` to `.js` in the imports of a declaration file. The compiler keeps the source file names, but the
 * package has no sources.
 */
function rewriteImportExtensions(path: string): void {
  const text = readFileSync(path, "utf8");
  writeFileSync(path, text.replaceAll(/(from |import\()"(\.[^"]*)\.ts"/g, '$1"$2.js"'));
}

function manifest(): Readonly<Record<string, unknown>> {
  const rootManifest = JSON.parse(readFileSync(join(repositoryRoot, "package.json"), "utf8")) as {
    readonly license: string;
    readonly devDependencies: Readonly<Record<string, string>>;
  };
  return {
    name: "@kvorum/client",
    version: KVORUM_VERSION,
    description: "A client for etcd and Kvorum: watches, leases, locks and elections that survive the loss of a member",
    license: rootManifest.license,
    type: "module",
    main: "./index.js",
    types: "./index.d.ts",
    exports: {
      ".": { types: "./index.d.ts", default: "./index.js" },
      "./messages": { types: "./lib/proto/gen/rpc_pb.d.ts", default: "./lib/proto/gen/rpc_pb.js" },
      "./messages/kv": { types: "./lib/proto/gen/kv_pb.d.ts", default: "./lib/proto/gen/kv_pb.js" },
      "./package.json": "./package.json",
    },
    sideEffects: false,
    engines: { node: ">=26" },
    dependencies: Object.fromEntries(DEPENDENCIES.map((name) => [name, rootManifest.devDependencies[name]])),
    keywords: ["etcd", "kvorum", "etcd3", "client", "grpc", "lock", "election", "watch"],
  };
}

if (process.argv[1] === import.meta.filename) {
  const folder = join(repositoryRoot, "dist/packages/client");
  buildClientPackage(folder);
  console.log(`built ${folder}`);
}
