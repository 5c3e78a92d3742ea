import { existsSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { repositoryRoot } from "../repository-root.ts";
import type { Step } from "./step.ts";
import { listLongerFiles, listUnitFiles, matchesFilter } from "./test-files.ts";
import { findStep, STEPS } from "./lists.ts";

/** What an argument of `npm test` selects. */
export type Selection =
  /** Test files. `steps` are those that run the ones that a plain `npm test` omits. */
  | { readonly kind: "files"; readonly steps: readonly Step[] }
  | { readonly kind: "program"; readonly step: Step; readonly command: readonly string[] }
  | { readonly kind: "nothing"; readonly reason: string };

const SCENARIO = /^test\/e2e\/scenarios\/[^/]+\.ts$/;

/**
 * Resolves a path from the repository's root, or a part of one. A part that occurs among the files of a plain `npm test`
 * selects only those.
 */
export function resolvePath(path: string): Selection {
  const matches = (file: string): boolean => matchesFilter(file, path);
  const exists = existsSync(join(repositoryRoot, path));
  const hasUnitFiles = listUnitFiles().some(matches);
  const longerFiles = hasUnitFiles && !(exists && /^test\b/.test(path)) ? [] : listLongerFiles().filter(matches);
  if (hasUnitFiles || longerFiles.length > 0)
    return { kind: "files", steps: [...new Set(longerFiles.flatMap((file) => stepOfFile(file) ?? []))] };
  if (exists) return resolveProgram(path.replace(/\/$/, ""));
  const advice = findStep(path) ? `run that step with "npm run verify -- ${path}"` : "check its spelling";
  return { kind: "nothing", reason: `No test file's path contains "${path}": ${advice}.` };
}

/** Returns the first step that selects a file by its path, if a plain `npm test` omits it. */
export function stepOfFile(file: string): Step | undefined {
  return STEPS.find(({ filters }) => filters?.some((filter) => file.startsWith(filter)));
}

function resolveProgram(path: string): Selection {
  const e2e = findStep("e2e");
  if (e2e && SCENARIO.test(path))
    return { kind: "program", step: e2e, command: [...e2e.program, "--scenario", basename(path, ".ts")] };
  // The last step of a program has the fewest arguments of its own, and so the most needs.
  const own = stepsAt(path);
  const programs = new Set(own.map(programOf));
  const step = own.findLast(({ program }) => program[0] === "node");
  if (step && programs.size === 1) return { kind: "program", step, command: ["node", programOf(step) ?? ""] };
  const names = (own.length > 0 ? own : stepsAt(dirname(path))).map(({ name }) => name);
  const advice =
    names.length > 0 && path.startsWith("test/")
      ? `run "npm run verify -- NAME" with one of ${names.join(", ")}`
      : 'name a test file, or see "npm run verify -- --list"';
  return { kind: "nothing", reason: `${path} is not one test or suite: ${advice}.` };
}

function programOf({ program }: Step): string | undefined {
  return program[program.indexOf("node") + 1];
}

/** Returns the steps whose program is this file, or lies in this folder. */
function stepsAt(path: string): readonly Step[] {
  return STEPS.filter((step) => `${programOf(step) ?? ""}/`.startsWith(`${path}/`));
}
