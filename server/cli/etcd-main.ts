import { nameProcess } from "./name-process.ts";
import { useNativeCrc32c } from "../storage/checksums/native-crc32c.ts";
import { fitThreadPool } from "../lib/system/thread-limit.ts";
import { tuneCollector } from "../lib/v8/tune-collector.ts";
import { rawArguments, validateUtf8Arguments } from "./io/raw-arguments.ts";

void main(process.argv.slice(2));

/**
 * Runs the `etcd` executable. It loads only the modules that the command needs, because a gateway needs far fewer than
 * a member.
 */
async function main(args: readonly string[]): Promise<void> {
  const problem = validateUtf8Arguments(rawArguments(args), "ETCD_");
  if (problem !== undefined) {
    process.stderr.write(`Error: ${problem}\n`);
    process.exitCode = 2;
    return;
  }
  const run = await loadCommand(args[0]);
  tuneCollector();
  fitThreadPool();
  nameProcess("etcd", args);
  await run(args);
}

async function loadCommand(command: string | undefined): Promise<(args: readonly string[]) => Promise<void>> {
  if (command === "gateway") {
    const { gatewayMain } = await import("./proxy/gateway-command.ts");
    return (args) => gatewayMain(args.slice(1));
  }
  if (command === "grpc-proxy") {
    const { grpcProxyMain } = await import("./proxy/grpc-proxy-command.ts");
    return (args) => grpcProxyMain(args.slice(1));
  }
  const { etcdMain } = await import("./etcd.ts");
  useNativeCrc32c();
  return etcdMain;
}
