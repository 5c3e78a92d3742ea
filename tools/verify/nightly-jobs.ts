import { readMeasuredSeconds } from "./measured-seconds.ts";
import { planNightly } from "./plan-nightly.ts";
import { TIERS } from "./tiers.ts";

/**
 * `node tools/verify/nightly-jobs.ts LIST`: prints the nightly workflow's jobs for a list, as a JSON array. It runs before
 * `npm ci`, so it must import no package.
 */
const [list] = process.argv.slice(2);
if (list !== "nightly" && list !== "prerelease") throw new Error("name the list: nightly or prerelease");
console.log(JSON.stringify(planNightly(TIERS[list], readMeasuredSeconds())));
