import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { startProcess } from "#/test/support/processes/start-process.ts";

/** A config file full of constructs that a YAML 1.2 parser or a strict parser would interpret differently. */
const CONFIG_TEXT = `---
defaults: &defaults
  snapshot-count: 01_0
  name: merged
name: overwritten
<<: *defaults
Data-Dir: first
Data-Dir: 12:30
quota-backend-bytes: 8.589934592e+09
pre-vote: no
force-new-cluster: N
log-level: INFO
listen-client-urls: http://127.0.0.1:0
listen-peer-urls: http://127.0.0.1:0
---
`;

const START_MESSAGE = '"msg":"starting an etcd';
const EXPECTED = {
  name: "merged",
  "data-dir": "12:30",
  "snapshot-count": 8,
  "quota-backend-bytes": 8_589_934_592,
};

test.each(["etcd", "etcd-3.7", "source-3.7"])(
  "%s reads a UTF-16 config file with YAML 1.1 syntax and mixed-case keys",
  async (name) => {
    const folder = tempFolder();
    const file = join(folder, "etcd.yml");
    writeFileSync(file, `\uFEFF${CONFIG_TEXT.replaceAll("\n", "\r\n")}`, "utf16le");
    const server = startProcess(["env", `--chdir=${folder}`, ...serverBinary(name).command, "--config-file", file]);
    await server.logged(START_MESSAGE);
    expect(JSON.parse(server.lineWith(START_MESSAGE) ?? "{}")).toMatchObject(EXPECTED);
  },
);
