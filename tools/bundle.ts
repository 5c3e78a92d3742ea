import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { rolldown, type OutputOptions, type Plugin } from "rolldown";
import { DECODED_DESCRIPTORS } from "./decoded-descriptors.ts";
import { SERVER_FOLDER } from "./launcher.ts";
import { repositoryRoot } from "./repository-root.ts";

/** A program that runs from few files. */
interface Program {
  /** Its modules by the names of their files. */
  readonly entries: Readonly<Record<string, string>>;
  /** Packages that stay where they are: they load native code or files beside their own, or few starts need them. */
  readonly external: RegExp;
  readonly output: OutputOptions & { readonly dir: string };
}

/** Importing `node:http` reads all its exports, and the one for WebSockets loads `fetch` with its library. Asking for it does not. */
const HTTP_WITHOUT_FETCH: Plugin = {
  name: "http-without-fetch",
  resolveId: { order: "pre", handler: (id) => (id === "node:http" ? "\0http.cjs" : undefined) },
  load: (id) => (id === "\0http.cjs" ? 'module.exports = process.getBuiltinModule("http");' : undefined),
};

/** Of leveldown's twenty files one has to stay where it is: it looks for the native code beside itself. */
const NATIVE_LEVELDOWN: Plugin = {
  name: "native-leveldown",
  resolveId: {
    filter: { id: /^\.\/binding$/ },
    handler: (_, importer) =>
      importer?.includes("/leveldown/") ? { id: "leveldown/binding.js", external: true } : undefined,
  },
};

/** Replaces the cipher with which age-encryption seals the content of a file. */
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

/** TypeScript does not rewrite the extension of a dynamic import in a function with `using`, which would fail only when it runs. */
const NO_SOURCE_IMPORTS: Plugin = {
  name: "no-source-imports",
  resolveId: {
    filter: { id: /^\..*\.ts$/ },
    handler: (id, importer = "") => {
      throw new Error(`${importer} still imports ${id}: move the import out of the function with "using"`);
    },
  },
};

/** V8 keeps the text of each file, at two bytes a character if one of them needs that. Names and lines stay, for stack traces. */
const COMPACT_OUTPUT: OutputOptions = {
  comments: { legal: true, annotation: false, jsdoc: false },
  minify: { compress: false, mangle: false, codegen: { removeWhitespace: false, asciiOnly: true } },
};

/** The executables, and the threads that they start from beside themselves. */
const SERVER: Program = {
  entries: {
    etcd: "server/cli/etcd-main",
    etcdutl: "server/cli/etcdutl-main",
    kvorum: "server/cli/kvorum-main",
    "compiled-program": "server/host/v8/compiled-program",
    "json-thread-worker": "server/gateway/json-thread-worker",
    "password-hasher-worker": "server/host/credentials/password-hasher-worker",
  },
  external: /^(@grpc\/grpc-js|@peculiar\/x509|reflect-metadata)(\/|$)/,
  // Only of scripts does V8 give the bytecode that it has made while they ran.
  output: { dir: SERVER_FOLDER, format: "cjs", strict: true, dynamicImportInCjs: false },
};

/** The executable, and the two parts of it that `npm run suite -- operator-idle` starts with an API server of its own. */
const OPERATOR: Program = {
  entries: {
    "kvorum-operator": "operator/cli/main",
    "operator-config": "operator/config/config",
    "run-operator": "operator/cli/run-operator",
  },
  external: /^(leveldown|@peculiar\/x509|reflect-metadata|@kubernetes|@aws-sdk|@azure)(\/|$)/,
  output: { dir: "lib", format: "esm" },
};

/** `kubectl kvorum`, and the image's `etcdctl`. Neither may load LevelDB. */
const COMMAND_LINE: Program = {
  entries: { "kubectl-kvorum": "operator/plugin/main", "image-etcdctl": "operator/cli/image-etcdctl" },
  external: /^(@kubernetes|@grpc|tar-stream|yaml)(\/|$)/,
  output: { dir: "lib", format: "esm" },
};

/**
 * Puts what was compiled into few files, in `lib` of the folder: where 800 modules are read one by one, a start takes half as long
 * again, and the member 14 MiB more. Server and operator share no file, so neither loads what only the other needs.
 */
export async function bundle(folder: string): Promise<void> {
  for (const { entries, external, output } of [SERVER, OPERATOR, COMMAND_LINE]) {
    const input = Object.fromEntries(
      Object.entries(entries).map(([name, module]) => [name, join(folder, `${module}.js`)]),
    );
    const bundler = await rolldown({
      input,
      platform: "node",
      external,
      plugins: [HTTP_WITHOUT_FETCH, NATIVE_LEVELDOWN, nativeChacha(folder), DECODED_DESCRIPTORS, NO_SOURCE_IMPORTS],
      logLevel: "warn",
    });
    await bundler.write({
      ...COMPACT_OUTPUT,
      ...output,
      dir: join(folder, output.dir),
      sourcemap: true,
      chunkFileNames: "[name]-[hash].js",
    });
    await bundler.close();
  }
  writeFileSync(join(folder, SERVER_FOLDER, "package.json"), '{ "type": "commonjs" }\n');
  for (const name of ["etcd", "kvorum"]) {
    const start = `new (require("./compiled-program.js").CompiledProgram)(__dirname).require("./${name}.js");\n`;
    writeFileSync(join(folder, SERVER_FOLDER, `start-${name}.js`), start);
  }
}

/** Bundles the demo, and the programs that it and the plugin start, into `lib/tools`, because Node does not run TypeScript under node_modules. */
export async function bundleTools(folder: string): Promise<void> {
  const bundler = await rolldown({
    input: ["demo.ts", "kubernetes/provisioner.ts", "pinned-etcdctl.ts", "runtime-root.ts"].map((file) =>
      join(repositoryRoot, "tools", file),
    ),
    platform: "node",
    external: /^(@kubernetes\/|yaml$)/,
    logLevel: "warn",
  });
  await bundler.write({ dir: join(folder, "lib/tools"), format: "esm" });
  await bundler.close();
}
