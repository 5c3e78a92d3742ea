import { beforeAll, test } from "vitest";
import { must } from "#/server/lib/base/assert.ts";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { earlierCommit } from "#/test/bench/shared/earlier-commit.ts";
import { BUILD_TIMEOUT_MS, ensureReleaseBuilt, releaseFolder } from "#/test/integration/promises/built-release.ts";
import { LAST_RELEASE } from "#/test/integration/promises/releases.ts";
import { SAMPLE_KINDS } from "#/test/integration/promises/sample-kinds.ts";
import { enterTempFolder, storedSamples, storeSample, unpackSample } from "#/test/integration/promises/sample.ts";

/**
 * The last release writes each kind of data, and the current build opens it. Run `npm run verify -- promises`. With
 * KVORUM_SAMPLES_OF, that commit writes the data, and each selected test stores its sample.
 */

const samplesOf = process.env["KVORUM_SAMPLES_OF"];
const writer = samplesOf === undefined ? LAST_RELEASE : must(earlierCommit(samplesOf), "it names a commit");

beforeAll(() => ensureReleaseBuilt(writer), BUILD_TIMEOUT_MS);

const writtenKinds = Object.keys(SAMPLE_KINDS).filter((kind) => SAMPLE_KINDS[kind].write);

test.each(writtenKinds)(`the current build opens what ${writer.name} writes: %s`, async (kind) => {
  enterTempFolder();
  const expected = await SAMPLE_KINDS[kind].write(releaseFolder(writer));
  if (samplesOf !== undefined) storeSample({ commit: writer.name, kind }, expected);
  await SAMPLE_KINDS[kind].check(repositoryRoot, expected);
});

test.each(storedSamples().filter(({ kind }) => kind === "custom-resources"))(
  "the current CRDs accept the stored custom resources of $commit",
  async (sample) => {
    enterTempFolder();
    await SAMPLE_KINDS[sample.kind].check(repositoryRoot, unpackSample(sample));
  },
);
