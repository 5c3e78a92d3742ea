import { join } from "node:path";
import { test } from "vitest";
import { must } from "../../server/base/assert.ts";
import { ensureReleaseBuilt, releaseFolder } from "../integration/promises/built-release.ts";
import { RELEASES } from "../integration/promises/releases.ts";
import { expectRefusedBesideStandby } from "../support/members/refused-beside-standby.ts";
import { serverBinary } from "../support/members/server-binary.ts";

test("a cluster with a standby refuses the last release without standbys on an empty volume", async () => {
  const release = must(RELEASES.find(({ name }) => name === "8b92159a"));
  await ensureReleaseBuilt(release);
  await expectRefusedBesideStandby(serverBinary(join(releaseFolder(release), "dist/bin/etcd")));
}, 900_000);
