import { expect, test } from "vitest";
import { dataFolder } from "#/server/member/data-dir/data-folder.ts";
import { prepareDataFolder } from "#/server/member/data-dir/prepare-data-folder.ts";
import { DivergenceMarker, hasDivergenceMarker } from "#/server/member/data-dir/safeguards/divergence-marker.ts";
import { silentLogger } from "#/test/support/network/peer-member.ts";
import { SimulatedDisk } from "#/test/support/storage/simulated-disk.ts";

test("a divergence that cannot be written is logged, and the next calls record and clear it durably", async () => {
  const [disk, folder, warnings] = [new SimulatedDisk(), dataFolder("/data", undefined), []];
  await prepareDataFolder(disk, folder);
  const logger = { ...silentLogger, warn: (...line) => warnings.push(line) };
  const marker = new DivergenceMarker({ disk, folder, logger }, false);
  const stateAfterPowerCut = async () => {
    await marker.stop();
    const after = disk.copy().cutPower();
    return [marker.isFound, await hasDivergenceMarker(after, folder)];
  };
  disk.hook = () => Promise.reject(new Error("ENOSPC"));
  marker.record(5);
  expect(await stateAfterPowerCut()).toEqual([true, false]);
  disk.hook = undefined;
  marker.record(5);
  expect(await stateAfterPowerCut()).toEqual([true, true]);
  marker.clear();
  expect(await stateAfterPowerCut()).toEqual([false, false]);
  expect(warnings).toEqual([["failed to record a divergence", { error: "ENOSPC" }]]);
});
