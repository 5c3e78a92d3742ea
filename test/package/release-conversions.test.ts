import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { must } from "../../server/base/assert.ts";
import { repositoryRoot } from "../../tools/repository-root.ts";
import { convertBack, memberSites, startAt, withFault } from "../suites/conversion/member-site.ts";
import { ensureReleaseBuilt, releaseFolder } from "../integration/promises/built-release.ts";
import { killAtEnd } from "../integration/promises/members.ts";
import { RELEASES } from "../integration/promises/releases.ts";
import { readContents, writeSample } from "../integration/promises/sample-data.ts";
import { tempFolder } from "../support/harness/temp-folder.ts";
import type { ClusterMember } from "../support/members/cluster.ts";

/** These tests check the files of a conversion against the releases. Run `npm run verify -- promises`. */

const BUILD_TIMEOUT_MS = 30 * 60_000;

/** Lets the build at `root` write sample data in mode 3.6. Returns the means to start any build on those files. */
async function memberWithSample(root: string) {
  const [folder, site] = [tempFolder(), must((await memberSites(1, ["--bcrypt-cost=4"]))[0])];
  const start = (build: string, prefix: readonly string[] = [], ...flags: readonly string[]): ClusterMember => {
    const member = startAt(site, folder, [...prefix, join(build, "dist/bin/etcd"), ...flags]);
    killAtEnd(member);
    return member;
  };
  const first = start(root, [], "--compatibility=3.6");
  await first.ready();
  await writeSample(first.client, "before");
  const contents = await readContents(first.client);
  await first.stop();
  const marker = join(folder, "data/proxy");
  /** Expects a start without --compatibility to serve the sample, and to stay in mode 3.6. */
  const expectOpens = async (build: string): Promise<void> => {
    const member = start(build);
    await member.ready();
    expect(await readContents(member.client)).toEqual(contents);
    expect(await (await fetch(`${member.clientUrl}/version`)).json()).toMatchObject({
      etcdserver: expect.stringMatching(/^3\.6\./) as string,
    });
    await member.stop();
    expect(existsSync(marker)).toBe(false);
  };
  const killAt = (step: number): readonly string[] => withFault({ step: String(step), while: marker });
  return { folder, marker, start, expectOpens, killAt };
}

function readJson(path: string): unknown {
  return JSON.parse(readFileSync(path, "utf8"));
}

describe.each(RELEASES.filter(({ convertsEtcdData }) => convertsEtcdData))("release $name", (release) => {
  const released = releaseFolder(release);
  beforeAll(() => ensureReleaseBuilt(release), BUILD_TIMEOUT_MS);

  describe("a conversion by the release", () => {
    test("records the cluster's version, which the current build keeps", async () => {
      const { folder, expectOpens } = await memberWithSample(released);
      expect(convertBack(folder, [], released)).toMatchObject({ status: 0 });
      await expectOpens(released);
      expect(readJson(join(folder, "data/member/compatibility.json"))).toEqual({ format: 1, release: "3.6" });
      await expectOpens(repositoryRoot);
    });

    test("to Kvorum that is killed after its marker file is finished by the current build", async () => {
      const { folder, marker, start, expectOpens, killAt } = await memberWithSample(released);
      expect(convertBack(folder, [], released)).toMatchObject({ status: 0 });
      await start(released, killAt(0)).ended();
      expect(readJson(marker)).toMatchObject({ format: 1, to: "kvorum", release: "3.6" });
      await expectOpens(repositoryRoot);
    });

    test.each([
      ["before", 0, true],
      ["after", 3, false],
    ])("to etcd that is killed %s its commit is finished by the current build", async (_when, step, hasFormat) => {
      const { folder, marker, expectOpens, killAt } = await memberWithSample(released);
      expect(convertBack(folder, killAt(step), released)).toMatchObject({ signal: "SIGKILL" });
      expect(readJson(marker)).toMatchObject({ format: 1, to: "etcd", release: "3.6" });
      expect(existsSync(join(folder, "data/member/format"))).toBe(hasFormat);
      expect(convertBack(folder, [], repositoryRoot)).toMatchObject({ status: 0 });
      await expectOpens(repositoryRoot);
    });
  });
});
