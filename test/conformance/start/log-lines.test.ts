import { readFileSync } from "node:fs";
import { expect, onTestFinished, test } from "vitest";
import { Cluster } from "../../support/cluster.ts";
import type { LogRow } from "../../support/flag-row.ts";
import { serverBinary } from "../../support/server-binary.ts";

type Line = Readonly<Record<string, unknown>>;

/** Messages and fields that only one release has; the compiler refuses a difference without any. */
const BY_ROW: Readonly<Record<LogRow, Readonly<Record<"3.6" | "3.7", readonly string[]>>>> = {
  localAddressField: { "3.6": ["experimental-local-address"], "3.7": ["local-address"] },
  logsV2Discovery: { "3.6": ["discovery-url", "discovery-proxy"], "3.7": [] },
  logsRestartSnapshot: {
    "3.6": [],
    "3.7": ["constructed a snapshot from WAL record", "Constructed a new raft snapshot from v3 state"],
  },
};

const IN_BOTH = [
  "ready to serve client requests",
  "serving client traffic insecurely; this is strongly discouraged!",
  "apply request took too long",
  "request stats",
];

const wordsOf = (release: "3.6" | "3.7"): string[] => Object.values(BY_ROW).flatMap((row) => row[release]);

/** The log of a member that takes puts, each of them too slowly, and is started again after a snapshot. */
async function logOf(server: string): Promise<{ readonly lines: readonly Line[]; readonly id: bigint | undefined }> {
  const flags = ["--snapshot-count=2", "--warning-apply-duration=1ns", "--warning-unary-request-duration=1ns"];
  const cluster = await Cluster.create({ binary: serverBinary(server), size: 1, flags });
  onTestFinished(() => cluster.destroy());
  await cluster.start();
  const member = cluster.member(0);
  for (const value of ["1", "2", "3", "4"]) await member.client.put("a", value);
  const id = (await member.client.status()).header?.memberId;
  await member.logged("saved snapshot");
  await member.stop();
  await cluster.start();
  await member.stop();
  const texts = readFileSync(member.logPath, "utf8").split("\n");
  return { id, lines: texts.filter((text) => text.startsWith("{")).map((text) => JSON.parse(text) as Line) };
}

test.each([
  ["etcd", "3.6"],
  ["source", "3.6"],
  ["etcd-3.7", "3.7"],
  ["source-3.7", "3.7"],
] as const)("%s logs a start and a restart in the words of %s", async (server, release) => {
  const { lines, id } = await logOf(server);
  const start = lines.find(({ msg }) => String(msg).startsWith("starting an etcd")) ?? {};
  const said = new Set([...Object.keys(start), ...lines.map(({ msg }) => msg)]);
  const known = [...IN_BOTH, ...wordsOf("3.6"), ...wordsOf("3.7")];
  expect(known.filter((words) => said.has(words))).toEqual([...IN_BOTH, ...wordsOf(release)]);

  if (release === "3.6") return;
  const at = lines.findIndex(({ msg }) => msg === "constructed a snapshot from WAL record");
  const index = lines[at]?.["snapshot-index"];
  const saved = lines.slice(0, at).filter(({ msg }) => String(msg).startsWith("saved snapshot"));
  expect(saved.map((line) => line["snapshot-index"])).toContain(index);
  expect(lines.find(({ msg }) => msg === "Constructed a new raft snapshot from v3 state")).toMatchObject({
    index,
    term: 2,
    confState: `voters:${String(id)}`,
  });
});
