import { TIERS } from "./tiers.ts";

/**
 * `node tools/verify/nightly-jobs.ts`: prints the steps of the nightly workflow as a JSON array. Each becomes one job.
 * It runs before `npm ci`, so it must import no package.
 */
const steps = (TIERS["verify"] ?? []).filter(({ isSetUp, notNightly }) => !isSetUp && notNightly === undefined);
console.log(JSON.stringify(steps.map(({ name }) => name)));
