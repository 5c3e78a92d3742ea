import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { PINNED_ETCD } from "../../../tools/programs/etcd-binaries.ts";
import {
  directLauncher,
  LAUNCHER_ENVIRONMENT,
  NODE_FLAGS,
  OPERATOR_NODE_FLAGS,
} from "../../../tools/build/launcher.ts";
import { NODE_PACKAGES, NODE_VERSION } from "../../../tools/build/pinned-node.ts";
import { parseBaseImage } from "../../../tools/release/pinned-base.ts";

/** Linux before 5.1 reads only this many bytes of a script's first line. */
const MAX_SHEBANG_BYTES = 127;
const DOCKERFILES = ["Dockerfile", "tools/demo/Dockerfile"];
const read = (path: string) => readFileSync(path, "utf8");

test.each(DOCKERFILES)(
  "%s sets the same environment as the launcher scripts, and uses the pinned Node and etcd versions",
  (file) => {
    const [, environment = ""] = /^ENV PATH=\S+ (.*)$/m.exec(read(file)) ?? [];
    expect(environment.split(" ")).toEqual(Object.entries(LAUNCHER_ENVIRONMENT).map((pair) => pair.join("=")));
    const nodeImages = read(file).match(/\S*\/node:\S+/g);
    expect([...new Set(nodeImages)]).toEqual([parseBaseImage(read(file))]);
    expect(parseBaseImage(read(file))).toContain(`docker.io/library/node:${NODE_VERSION}-`);
    expect(read(file)).toContain(`/etcd:${PINNED_ETCD}\n`);
  },
);

test("the demo image has the same runtime settings as the released image", () => {
  const [released, demo] = DOCKERFILES.map((file) => read(file).slice(read(file).indexOf("\nENV ")));
  expect(demo).toBe(released);
});

test.each([[NODE_FLAGS], [OPERATOR_NODE_FLAGS]])(
  "the shebang line fits an old kernel's limit, and Node still gets all of %j",
  (flags) => {
    const [firstLine = ""] = directLauncher("lib/etcd.js", flags).split("\n");
    expect(firstLine.length).toBeLessThanOrEqual(MAX_SHEBANG_BYTES);
    const passedFlags = [...firstLine.split(" "), ...LAUNCHER_ENVIRONMENT.NODE_OPTIONS.split(" ")];
    // NODE_NO_WARNINGS replaces this flag.
    expect(flags.filter((flag) => !passedFlags.includes(flag))).toEqual(["--no-warnings"]);
  },
);

test("the Linux and macOS Node packages have the same version, and their pinned checksums match the lock file", () => {
  const { packages } = JSON.parse(read("package-lock.json"));
  const { integrity } = JSON.parse(read("tools/node/package.json"));
  expect(NODE_PACKAGES.map((name) => name.replace(/^node-(bin-)?/, "")).toSorted()).toEqual([
    "darwin-arm64",
    "darwin-x64",
    "linux-arm64",
    "linux-x64",
  ]);
  for (const name of NODE_PACKAGES)
    expect(packages[`node_modules/${name}`]).toMatchObject({
      version: NODE_VERSION,
      integrity: integrity[name],
      dev: true,
    });
});
