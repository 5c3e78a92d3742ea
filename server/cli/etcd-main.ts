import { useNativeCrc32c } from "../host/native-crc32c.ts";
import { tuneCollector } from "../host/v8/tune-collector.ts";
import { rawArguments, validateUtf8Arguments } from "./io/raw-arguments.ts";

void main(process.argv.slice(2));

/**
 * Runs the `etcd` executable. It loads only the modules that the command needs, because a gateway needs far fewer than
 * a member.
 */
async function main(args: readonly string[]): Promise<void> {
  const [command, ...rest] = args;
  const problem = validateUtf8Arguments(rawArguments(args), "ETCD_");
  if (problem !== undefined) {
    process.stderr.write(`Error: ${problem}\n`);
    process.exitCode = 2;
  } else if (command === "gateway") {
    const { gatewayMain } = await import("./proxy/gateway-command.ts");
    tuneCollector();
    await gatewayMain(rest);
  } else if (command === "grpc-proxy") {
    const { grpcProxyMain } = await import("./proxy/grpc-proxy-command.ts");
    tuneCollector();
    await grpcProxyMain(rest);
  } else {
    const { etcdMain } = await import("./etcd.ts");
    useNativeCrc32c();
    tuneCollector();
    await etcdMain(args);
  }
}
