import { CommandError } from "../command-error.ts";

/**
 * Returns a command's single argument. If there is not exactly one, throws the standard error of cobra, the
 * command-line library of etcd's tools. Some etcdutl commands have their own wording for this error and do not use this
 * function.
 */
export function requireOneArgument(args: readonly string[]): string {
  const [argument] = args;
  if (argument === undefined || args.length > 1) {
    throw new CommandError(`accepts 1 arg(s), received ${String(args.length)}`);
  }
  return argument;
}

/**
 * Returns the flags after checking that the required ones are set. `required` maps each property to its flag name. As
 * in etcd's tools, the error lists all missing flags at once.
 */
export function requireFlags<Name extends string>(
  flags: Readonly<Partial<Record<NoInfer<Name>, string>>>,
  required: Readonly<Record<Name, string>>,
): Readonly<Record<Name, string>> {
  const names = Object.keys(required) as Name[];
  const missing = names.filter((name) => flags[name] === undefined).map((name) => JSON.stringify(required[name]));
  if (missing.length > 0) throw new CommandError(`required flag(s) ${missing.join(", ")} not set`);
  return flags as Readonly<Record<Name, string>>;
}
