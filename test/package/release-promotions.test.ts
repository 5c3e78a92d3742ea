import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { repositoryRoot } from "../../tools/repository-root.ts";
import { ensureReleaseBuilt, releaseFolder } from "../integration/promises/built-release.ts";
import { RELEASES } from "../integration/promises/releases.ts";
import { lostPrimary, volumeEntries } from "../integration/standby/lost-primary.ts";
import { BUMP, localKeys, Site } from "../integration/standby/sites.ts";

/** These tests check a prepared promotion against the releases. Run `npm run verify -- promises`. */

const BUILD_TIMEOUT_MS = 30 * 60_000;

/** Lets a standby's member of this program prepare its promotion, and kills it. */
async function preparePromotion(program: string) {
  const { standby, keys, identity, revision } = await lostPrimary(program);
  const site = new Site("west-2", [], program);
  const pod = await site.takeVolume(standby).start();
  const promotion = { state: "Prepared", revision: revision + BUMP };
  expect(await site.promote(pod)).toEqual(promotion);
  await pod.server.kill();
  return { standby, keys, identity, promotion };
}

describe.each(RELEASES.filter(({ promotesOnVolume }) => promotesOnVolume))("release $name", (release) => {
  const [released, current] = [releaseFolder(release), repositoryRoot].map((root) => join(root, "dist/bin/kvorum"));
  beforeAll(() => ensureReleaseBuilt(release), BUILD_TIMEOUT_MS);

  describe("a promotion that the release has prepared", () => {
    test("is reported and started by the current build", async () => {
      const { standby, keys, promotion } = await preparePromotion(released);
      const site = new Site("west-2", [], current);
      const pod = await site.takeVolume(standby).start();
      expect(await pod.identity()).toMatchObject({ promotion });
      await site.permitRestore(pod);
      expect(await localKeys(pod)).toEqual(keys);
      expect((await pod.server.client.put("new", "write")).header?.revision).toBe(BigInt(promotion.revision + 1));
    });

    test("is removed by the current build when the standby resumes", async () => {
      const { standby, identity } = await preparePromotion(released);
      const resumed = await new Site("west", [], current).takeVolume(standby).start();
      expect(await resumed.reaches("Running")).toMatchObject({ memberId: identity.memberId });
      expect(volumeEntries(resumed)).toEqual(["lock", "member", "owner.json"]);
    });
  });
});
