import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { must } from "#/server/lib/base/assert.ts";
import { convertBack, memberSites, startAt, withFault } from "#/test/support/members/member-site.ts";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { killAtEnd } from "../members.ts";
import { readContents, writeSample } from "../sample-data.ts";
import { HERE, type SampleKind } from "../sample.ts";
import { readAndEnd } from "./data-dirs.ts";

const FOLDER = join(HERE, "m0");
const MARKER = join(FOLDER, "data/proxy");

/** A data directory that was converted from etcd 3.6, and records that version. */
export const converted: SampleKind = {
  async write(root) {
    const contents = await writeInMode36(root);
    expect(convertBack(FOLDER, [], root)).toMatchObject({ status: 0 });
    await expectOpensInMode36(root, contents);
    return contents;
  },
  async check(root, contents) {
    expect(readJson(join(FOLDER, "data/member/compatibility.json"))).toEqual({
      format: expect.any(Number) as number,
      release: "3.6",
    });
    await expectOpensInMode36(root, contents);
  },
};

/** A conversion to Kvorum that was killed after it had written its marker file. */
export const halfConvertedToKvorum: SampleKind = {
  async write(root) {
    const contents = await writeInMode36(root);
    expect(convertBack(FOLDER, [], root)).toMatchObject({ status: 0 });
    await (await start(root, killAt(0))).ended();
    return contents;
  },
  async check(root, contents) {
    expect(readJson(MARKER)).toMatchObject({ to: "kvorum", release: "3.6" });
    await expectOpensInMode36(root, contents);
  },
};

/** A conversion to etcd that was killed before or after its commit. */
export function halfConvertedToEtcd(when: "before" | "after"): SampleKind {
  return {
    async write(root) {
      const contents = await writeInMode36(root);
      expect(convertBack(FOLDER, killAt(when === "before" ? 0 : 3), root)).toMatchObject({ signal: "SIGKILL" });
      return contents;
    },
    async check(root, contents) {
      expect(readJson(MARKER)).toMatchObject({ to: "etcd", release: "3.6" });
      expect(existsSync(join(FOLDER, "data/member/format"))).toBe(when === "before");
      expect(convertBack(FOLDER, [], root)).toMatchObject({ status: 0 });
      await expectOpensInMode36(root, contents);
    },
  };
}

async function start(root: string, prefix: readonly string[], ...flags: readonly string[]): Promise<ClusterMember> {
  const site = must((await memberSites(1, ["--bcrypt-cost=4"]))[0]);
  const member = startAt(site, FOLDER, [...prefix, join(root, "dist/bin/etcd"), ...flags]);
  killAtEnd(member);
  return member;
}

async function writeInMode36(root: string): Promise<unknown> {
  const member = await start(root, [], "--compatibility=3.6");
  await member.ready();
  await writeSample(member.client, "before");
  return readAndEnd(member, "stop");
}

/** Expects a start without --compatibility to serve the sample, and to stay in mode 3.6. */
async function expectOpensInMode36(root: string, contents: unknown): Promise<void> {
  const member = await start(root, []);
  await member.ready();
  expect(await readContents(member.client)).toEqual(contents);
  expect(await (await fetch(`${member.clientUrl}/version`)).json()).toMatchObject({
    etcdserver: expect.stringMatching(/^3\.6\./) as string,
  });
  await member.stop();
  expect(existsSync(MARKER)).toBe(false);
}

function killAt(step: number): readonly string[] {
  return withFault({ step: String(step), while: MARKER });
}

function readJson(path: string): unknown {
  return JSON.parse(readFileSync(path, "utf8"));
}
