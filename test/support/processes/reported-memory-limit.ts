/**
 * Returns a command prefix that makes a Node program detect a container's memory limit. The kernel does not enforce that
 * limit, so it needs no privileges.
 */
export function reportedMemoryLimit(mebibytes: number): readonly string[] {
  return ["env", `NODE_OPTIONS=--import=data:text/javascript,process.constrainedMemory=()=>${String(mebibytes)}*2**20`];
}
