import { findFlag } from "../flags/options.ts";

const MASK = "***";

/** Returns a command line in which the values of secret flags are masked. */
export function maskSecrets(args: readonly string[]): readonly string[] {
  return args.map((argument, index) => {
    if (isSecretFlag(args[index - 1] ?? "")) return MASK;
    const [flag = ""] = argument.split("=");
    return flag !== argument && isSecretFlag(flag) ? `${flag}=${MASK}` : argument;
  });
}

function isSecretFlag(argument: string): boolean {
  return argument.startsWith("-") && findFlag(argument.replace(/^--?/, ""))?.secret === true;
}
