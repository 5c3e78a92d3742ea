import type { Option } from "../../process/config/flags/option.ts";
import type { ProxyCommand } from "./proxy-arguments.ts";

/** The flag for the address on which to listen for clients. The gateway and the gRPC proxy share it. */
export const LISTEN_ADDRESS: Option = {
  name: "listen-addr",
  kind: "string",
  default: "127.0.0.1:23790",
  help: "listen address",
  status: "works",
};

/** The flags for finding the cluster's endpoints. The gateway and the gRPC proxy share them. */
export const DISCOVERY_OPTIONS: readonly Option[] = [
  {
    name: "discovery-srv-name",
    kind: "string",
    default: "",
    help: "service name to query when using DNS discovery",
    status: "works",
  },
  {
    name: "insecure-discovery",
    kind: "bool",
    default: "false",
    help: "accept insecure SRV records",
    status: "works",
  },
  {
    name: "endpoints",
    kind: "strings",
    default: "127.0.0.1:2379",
    help: "comma separated etcd cluster endpoints",
    status: "works",
  },
];

/** The flags of `etcd gateway start`. */
export const GATEWAY: ProxyCommand = {
  name: "gateway",
  title: "gateway related command",
  startTitle: "start the gateway",
  options: [
    LISTEN_ADDRESS,
    ...DISCOVERY_OPTIONS,
    {
      name: "discovery-srv",
      kind: "string",
      default: "",
      help: "DNS domain used to bootstrap initial cluster",
      status: "works",
    },
    {
      name: "retry-delay",
      kind: "duration",
      default: "1m",
      defaultShown: "1m0s",
      help: "duration of delay before retrying failed endpoints",
      status: "works",
    },
    {
      name: "silence-timeout",
      kind: "duration",
      default: "0s",
      help: "probe the endpoints, and close the connections to a machine that is silent for this long (at least 2s; 0 to disable)",
      status: "works",
    },
    {
      name: "endpoints-file",
      kind: "string",
      default: "",
      help: "path to a file that replaces --endpoints, and is read again every second",
      status: "works",
    },
    {
      name: "trusted-ca-file",
      kind: "string",
      default: "",
      help: "path to the client server TLS CA file for verifying the discovered endpoints when discovery-srv is provided.",
      status: "works",
    },
  ],
};
