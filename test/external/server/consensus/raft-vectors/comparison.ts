const LOG_LINE = /^\s*(DEBUG|INFO|WARN|ERROR|FATAL) /;

/** Returns the expected lines to compare. Log lines are dropped, because Kvorum's Raft does not log. */
export function comparedLines(expected: readonly string[]): string[] {
  const lines = expected.filter((line) => !LOG_LINE.test(line));
  // The test vectors show "ok" for a directive (a script command) that has no output other than log lines.
  return lines.length === 0 && expected.length > 0 ? ["ok"] : lines;
}

/** Describes the first difference between the expected and the actual output. Returns undefined if they match. */
export function describeDifference(expected: readonly string[], actual: string): string | undefined {
  const expectedLines = comparedLines(expected);
  const actualLines = actual.replace(/\n$/, "").split("\n");
  for (let i = 0; i < Math.max(expectedLines.length, actualLines.length); i++) {
    if (expectedLines[i] !== actualLines[i])
      return `line ${i + 1}: expected ${quote(expectedLines[i])}, got ${quote(actualLines[i])}`;
  }
  return undefined;
}

function quote(line: string | undefined): string {
  return line === undefined ? "nothing" : JSON.stringify(line);
}
