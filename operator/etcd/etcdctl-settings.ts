/** Omits the `ETCDCTL_*` variables whose flags are among the arguments, because etcdctl fails if both are set. */
export function withoutOverriddenVariables(
  variables: Readonly<Record<string, string>>,
  args: readonly string[],
): Record<string, string> {
  const flags = args
    .slice(0, args.includes("--") ? args.indexOf("--") : undefined)
    .filter((arg) => arg.startsWith("--"));
  const overridden = new Set(
    flags.map((flag) => `ETCDCTL_${flag.slice(2).split("=")[0] ?? ""}`.toUpperCase().replaceAll("-", "_")),
  );
  return Object.fromEntries(Object.entries(variables).filter(([name]) => !overridden.has(name)));
}
