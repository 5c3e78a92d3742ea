import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { rolldown, type InputOptions, type OutputOptions, type Plugin } from "rolldown";
import { WORKERS } from "../../server/lib/threads/start-worker.ts";
import { BUNDLED_PACKAGES_FILE, bundledPackages } from "./bundled-packages.ts";
import { LICENSES_FILE, thirdPartyLicenses } from "./third-party-licenses.ts";
import { unbundledImports } from "./unbundled-imports.ts";
import { DECODED_DESCRIPTORS } from "./decoded-descriptors.ts";
import { SERVER_FOLDER } from "./launcher.ts";
import { repositoryRoot } from "../repository-root.ts";

/** A program that is bundled into a few files. */
interface Program {
  /** The entry modules, keyed by output file name. */
  readonly entries: Readonly<Record<string, string>>;
  /** Packages that get an entry file of their own, so that the program can `require` them on first use. */
  readonly libraries?: readonly string[];
  readonly output: OutputOptions & { readonly dir: string };
}

/**
 * Replaces imports of `node:http` with `process.getBuiltinModule`. An import reads all of the module's exports, and
 * reading the WebSocket export loads `fetch` and its library.
 */
const HTTP_WITHOUT_FETCH: Plugin = {
  name: "http-without-fetch",
  resolveId: { order: "pre", handler: (id) => (id === "node:http" ? "\0http.cjs" : undefined) },
  load: (id) => (id === "\0http.cjs" ? 'module.exports = process.getBuiltinModule("http");' : undefined),
};

/** Keeps leveldown's binding.js out of the bundle, because it locates the native code relative to its own path. */
const NATIVE_LEVELDOWN: Plugin = {
  name: "native-leveldown",
  resolveId: {
    filter: { id: /^\.\/binding$/ },
    handler: (_, importer) =>
      importer?.includes("/leveldown/") ? { id: "leveldown/binding.js", external: true } : undefined,
  },
};

/**
 * Lets the bundler see which packages OpenTelemetry's exporter loads. Its own build has replaced `require`
 * with this expression.
 */
const LAZY_REQUIRE = "(/* @__PURE__ */ __require())";
const RENAMED_REQUIRE: Plugin = {
  name: "renamed-require",
  transform: {
    filter: { id: /\/node_modules\/@opentelemetry\//, code: LAZY_REQUIRE },
    // The replacement has the same length, so the source map stays valid.
    handler: (code) => ({ code: code.replaceAll(LAZY_REQUIRE, "require".padStart(LAZY_REQUIRE.length)), map: null }),
  },
};

/**
 * Returns a plugin that makes age-encryption encrypt file contents with the cipher in `native-chacha`, instead of its
 * JavaScript implementation.
 */
function nativeChacha(folder: string): Plugin {
  return {
    name: "native-chacha",
    resolveId: {
      filter: { id: /^@noble\/ciphers\/chacha\.js$/ },
      handler: (_, importer) =>
        importer?.endsWith("/age-encryption/dist/stream.js")
          ? join(folder, "operator/backup/native-chacha.js")
          : undefined,
    },
  };
}

/**
 * Fails the build if compiled code still imports a `.ts` file. TypeScript does not rewrite the extension of a dynamic
 * import in a function with `using`, and such an import would fail only at run time.
 */
const NO_SOURCE_IMPORTS: Plugin = {
  name: "no-source-imports",
  resolveId: {
    filter: { id: /^\..*\.ts$/ },
    handler: (id, importer = "") => {
      throw new Error(`${importer} still imports ${id}: move the import out of the function with "using"`);
    },
  },
};

/**
 * Reduces the memory that the source text takes. V8 keeps the text of each file, at two bytes per character if any
 * character needs two. Names and line breaks are preserved for stack traces.
 */
const COMPACT_OUTPUT: OutputOptions = {
  comments: { legal: true, annotation: false, jsdoc: false },
  minify: { compress: false, mangle: false, codegen: { removeWhitespace: false, asciiOnly: true } },
};

/** The server's executables. */
const SERVER: Program = {
  entries: {
    etcd: "server/cli/etcd-main",
    etcdutl: "server/cli/etcdutl-main",
    kvorum: "server/cli/kvorum-main",
    "compiled-program": "server/lib/v8/compiled-program",
  },
  libraries: ["yaml"],
  // CommonJS, because V8 can export the bytecode that it has compiled at run time only for scripts, not for ES modules.
  output: { dir: SERVER_FOLDER, format: "cjs", strict: true, dynamicImportInCjs: false },
};

/** A worker loads no other file, because a running member must not need its installation. */
const SERVER_WORKERS: readonly Program[] = Object.entries(WORKERS).map(([name, module]) => ({
  entries: { [name]: module },
  output: { ...SERVER.output, codeSplitting: false, postFooter: `//# sourceURL=${name}.js` },
}));

/**
 * The operator's executable, and the two modules with which `npm run verify -- operator-idle` runs the operator against
 * a test API server.
 */
const OPERATOR: Program = {
  entries: {
    "kvorum-operator": "operator/cli/main",
    "operator-config": "operator/config/config",
    "run-operator": "operator/cli/run-operator",
  },
  output: { dir: "lib", format: "esm" },
};

/** `kubectl kvorum`, and the image's `etcdctl`. Neither may load LevelDB. */
const COMMAND_LINE: Program = {
  entries: { "kubectl-kvorum": "operator/plugin/main", "image-etcdctl": "operator/cli/image-etcdctl" },
  output: { dir: "lib", format: "esm" },
};

/**
 * Bundles the compiled code and its libraries into the folder's `lib`, and writes the libraries' licenses there.
 * Loading 800 separate modules makes startup 50% slower and costs a member 14 MiB more memory. The server and the
 * operator share no file, so neither loads code that only the other needs.
 */
export async function bundle(folder: string, { withTools }: { readonly withTools: boolean }): Promise<void> {
  const modules: string[] = [];
  for (const program of [SERVER, ...SERVER_WORKERS, OPERATOR, COMMAND_LINE])
    modules.push(...(await bundleProgram(folder, program)));
  if (withTools) modules.push(...(await bundleTools(folder)));
  const packages = bundledPackages(modules);
  writeFileSync(join(folder, LICENSES_FILE), thirdPartyLicenses(packages));
  const ids = packages.map(({ id }) => id);
  writeFileSync(join(folder, BUNDLED_PACKAGES_FILE), `${JSON.stringify(ids, undefined, 2)}\n`);
  writeFileSync(join(folder, SERVER_FOLDER, "package.json"), '{ "type": "commonjs" }\n');
  for (const name of ["etcd", "kvorum"]) {
    const start = `new (require("./compiled-program.js").CompiledProgram)(__dirname).require("./${name}.js");\n`;
    writeFileSync(join(folder, SERVER_FOLDER, `start-${name}.js`), start);
  }
}

function bundleProgram(folder: string, { entries, libraries = [], output }: Program): Promise<readonly string[]> {
  const input = Object.fromEntries([
    ...Object.entries(entries).map(([name, module]) => [name, join(folder, `${module}.js`)] as const),
    ...libraries.map((name) => [name, fileURLToPath(import.meta.resolve(name))] as const),
  ]);
  const plugins = [
    HTTP_WITHOUT_FETCH,
    NATIVE_LEVELDOWN,
    RENAMED_REQUIRE,
    nativeChacha(folder),
    DECODED_DESCRIPTORS,
    NO_SOURCE_IMPORTS,
  ];
  // The maps translate stack traces. With the source text, they would be larger than the rest of the package.
  const maps = { sourcemap: true, sourcemapExcludeSources: true };
  return writeBundle({ input, plugins }, { ...output, ...maps, dir: join(folder, output.dir) });
}

/**
 * Bundles the demo into `lib/tools`, together with the helper programs that the demo and the kubectl plugin start. They
 * must be bundled because Node does not run TypeScript under node_modules.
 */
function bundleTools(folder: string): Promise<readonly string[]> {
  const input = [
    "demo.ts",
    "path.ts",
    "kubernetes/provisioner.ts",
    "pinned-etcdctl.ts",
    "programs/quiet-go.ts",
    "build/runtime-root.ts",
  ].map((file) => join(repositoryRoot, "tools", file));
  return writeBundle({ input }, { dir: join(folder, "lib/tools"), format: "esm" });
}

/** Writes one bundle, and returns the paths of the modules in it. */
async function writeBundle(input: InputOptions, output: OutputOptions): Promise<readonly string[]> {
  const bundler = await rolldown({ ...input, platform: "node", logLevel: "warn" });
  const written = await bundler.write({ ...COMPACT_OUTPUT, ...output, chunkFileNames: "[name]-[hash].js" });
  await bundler.close();
  const chunks = written.output.filter((file) => file.type === "chunk");
  for (const { fileName, code } of chunks) {
    const missing = unbundledImports(code);
    if (missing.length > 0)
      throw new Error(
        `${fileName} loads ${missing.join(", ")} from node_modules, which works only in a checkout: make the import visible to the bundler in tools/build/bundle.ts`,
      );
  }
  return chunks.flatMap(({ moduleIds }) => moduleIds);
}
