import { addToReport } from "#/tools/verify/step-report.ts";

/**
 * Reports a measured figure that has a target and depends on the machine's speed. A miss is printed after `slow`, and
 * `npm run verify -- --status` lists it. Only with `KVORUM_JUDGE_TIME=1` is a miss a failure, which throws unless the
 * caller counts failures itself. CI leaves that switch off, because it runs on a shared machine.
 */
export function checkFigure(isMet: boolean, description: string, fail: (description: string) => void = raise): void {
  if (!isMet && process.env["KVORUM_JUDGE_TIME"] === "1") return fail(description);
  console.log(`${isMet ? "met " : "slow"} ${description}`);
  if (!isMet) addToReport({ kind: "missed", figure: description.trim() });
}

function raise(description: string): never {
  throw new Error(`a figure missed its target: ${description}`);
}
