import { readMeasuredSeconds } from "./measured-seconds.ts";
import { planNightly } from "./plan-nightly.ts";

/**
 * `node tools/verify/nightly-jobs.ts`: prints the jobs of the nightly workflow as a JSON array. It runs before
 * `npm ci`, so it must import no package.
 */
console.log(JSON.stringify(planNightly(readMeasuredSeconds())));
