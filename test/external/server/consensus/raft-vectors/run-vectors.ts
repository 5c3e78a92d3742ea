import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { goModuleSource } from "#/tools/programs/go-binaries.ts";
import { type Directive, parseDataDriven } from "#/test/support/harness/data-driven.ts";
import { confChangeScript } from "./conf-change-script.ts";
import { interactionScript } from "./interaction-script.ts";
import { quorumScript } from "./quorum-script.ts";
import { PINS } from "#/tools/pins.ts";

/**
 * Runs one directive (a command in a test vector file) and returns its output. It keeps state between the directives of
 * a file.
 */
export type Script = (directive: Directive) => string;

const MODULE = `go.etcd.io/raft/v3@v${PINS.raft.version}`;

/** The folders of test vectors in etcd's Raft module, each with the function that creates its runner. */
const scriptsByFolder: Readonly<Record<string, () => Script>> = {
  "quorum/testdata": quorumScript,
  "confchange/testdata": confChangeScript,
  testdata: interactionScript,
};

/** A directive and the output that Kvorum's Raft produced for it. */
export interface Outcome {
  readonly directive: Directive;
  readonly actual: string;
}

/** All outcomes of one file. */
export interface FileOutcome {
  readonly name: string;
  readonly outcomes: readonly Outcome[];
}

/** Runs every vector file. If a directive throws, the error becomes its output. */
export function runVectors(): FileOutcome[] {
  const root = goModuleSource(MODULE);
  return Object.entries(scriptsByFolder).flatMap(([folder, makeScript]) =>
    readdirSync(join(root, folder))
      .filter((file) => file.endsWith(".txt"))
      .toSorted()
      .map((file) => ({ name: `${folder}/${file}`, outcomes: runFile(join(root, folder, file), makeScript()) })),
  );
}

function runFile(path: string, script: Script): Outcome[] {
  return parseDataDriven(readFileSync(path, "utf8")).map((directive) => ({
    directive,
    actual: runDirective(script, directive),
  }));
}

function runDirective(script: Script, directive: Directive): string {
  try {
    return script(directive);
  } catch (error) {
    return `panic: ${String(error)}`;
  }
}
