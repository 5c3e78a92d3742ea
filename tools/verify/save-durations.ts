import { existsSync, writeFileSync } from "node:fs";
import { MEASURED_SECONDS_FILE, readMeasuredSeconds, withOutcomes } from "./measured-seconds.ts";
import { readResults } from "./step-results.ts";
import { resultNames, STEPS } from "./tiers.ts";

/** `node tools/verify/save-durations.ts FILE...`: updates the measured durations from files of recorded results. */
const files = process.argv.slice(2);
const missing = files.length === 0 ? "FILE" : files.find((file) => !existsSync(file));
if (missing !== undefined) throw new Error(`${missing} is missing: name the step-results.jsonl of one or more runs`);
const names = STEPS.flatMap(resultNames);
const measured = withOutcomes(readMeasuredSeconds(), files.flatMap(readResults), names);
writeFileSync(MEASURED_SECONDS_FILE, `${JSON.stringify(measured, undefined, 2)}\n`);
console.log(`${String(Object.keys(measured).length)} of ${String(names.length)} steps and scenarios are measured`);
