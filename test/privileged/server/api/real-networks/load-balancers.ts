import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { envoyCommand, haproxyCommand, nginxCommand } from "#/tools/programs/load-balancers.ts";
import type { ClientTls } from "#/test/support/clients/etcd-client.ts";

/** Clients connect in plaintext, and the load balancer uses mutual TLS with the members. */
export interface Layout {
  readonly folder: string;
  readonly grpcPort: number;
  readonly jsonPort: number;
  readonly memberPorts: readonly number[];
  readonly tls: ClientTls;
}

export interface LoadBalancer {
  readonly name: string;
  /** Returns undefined if no package has the program for this machine. */
  readonly program: () => readonly string[] | undefined;
  /** Writes the configuration, and returns the program's arguments. */
  readonly configure: (layout: Layout) => readonly string[];
}

/** How long a load balancer needs at most to use a member that has returned. */
export const RETURN_MS = 2500;

/** Passes gRPC through as TCP, and balances each JSON request. Every check makes a new TLS connection. */
export const HAPROXY: LoadBalancer = {
  name: "HAProxy",
  program: haproxyCommand,
  configure({ folder, grpcPort, jsonPort, memberPorts, tls }) {
    const pem = write(folder, "client.pem", [tls.certFile, tls.keyFile].map((file) => readFileSync(file)).join("\n"));
    const section = (mode: string, port: number, alpn: string): string => `
listen ${mode}
  mode ${mode}
  bind 127.0.0.1:${port}
  option httpchk GET /readyz
  default-server ssl ca-file ${tls.caFile} crt ${pem} alpn ${alpn} check check-alpn http/1.1 inter 1s fall 2 rise 1
${memberPorts.map((member) => `  server m${member} 127.0.0.1:${member}`).join("\n")}`;
    const config = `
global
  maxconn 1000
defaults
  balance roundrobin
  option redispatch 1
  timeout connect 2s
  timeout check 5s
  timeout client 60s
  timeout server 60s
${section("tcp", grpcPort, "h2")}
${section("http", jsonPort, "http/1.1")}
`;
    return ["-db", "-f", write(folder, "haproxy.cfg", config)];
  },
};

/** Balances each call, and has no active checks. */
export const NGINX: LoadBalancer = {
  name: "nginx",
  program: nginxCommand,
  configure({ folder, grpcPort, jsonPort, memberPorts, tls }) {
    const servers = memberPorts.map((port) => `server 127.0.0.1:${port} fail_timeout=1s;`).join(" ");
    const certificate = (module: string): string =>
      `${module}_ssl_certificate ${tls.certFile}; ${module}_ssl_certificate_key ${tls.keyFile};`;
    const tempPaths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((use) => `${use}_temp_path ${use};`);
    const config = `
daemon off;
master_process off;
pid nginx.pid;
events {}
http {
  access_log off;
  ${tempPaths.join(" ")}
  upstream grpc { ${servers} keepalive 32; }
  upstream json { ${servers} keepalive 32; }
  server {
    listen 127.0.0.1:${grpcPort} http2;
    keepalive_requests 1000000;
    location / { grpc_pass grpcs://grpc; ${certificate("grpc")} }
  }
  server {
    listen 127.0.0.1:${jsonPort};
    location / {
      proxy_pass https://json;
      proxy_http_version 1.1;
      proxy_set_header Connection "";
      proxy_buffering off;
      ${certificate("proxy")}
    }
  }
}`;
    return ["-p", folder, "-e", "stderr", "-c", write(folder, "nginx.conf", config)];
  },
};

/** Balances each call, and checks /readyz on a connection that it keeps. */
export const ENVOY: LoadBalancer = {
  name: "Envoy",
  program: envoyCommand,
  configure(layout) {
    const static_resources = {
      listeners: [envoyListener("grpc", layout.grpcPort), envoyListener("json", layout.jsonPort)],
      clusters: [envoyCluster("grpc", layout), envoyCluster("json", layout)],
    };
    const file = write(layout.folder, "envoy.json", JSON.stringify({ static_resources }));
    return ["--config-path", file, "--concurrency", "1", "--disable-hot-restart", "--log-level", "error"];
  },
};

function envoyListener(cluster: string, port: number): object {
  const routes = [{ match: { prefix: "/" }, route: { cluster, timeout: "0s" } }];
  const manager = extension("filters.network.http_connection_manager.v3.HttpConnectionManager", {
    stat_prefix: cluster,
    route_config: { virtual_hosts: [{ name: cluster, domains: ["*"], routes }] },
    http_filters: [{ name: "router", typed_config: extension("filters.http.router.v3.Router") }],
  });
  return { address: loopback(port), filter_chains: [{ filters: [{ name: "http", typed_config: manager }] }] };
}

function envoyCluster(name: "grpc" | "json", { memberPorts, tls }: Layout): object {
  const [alpn, options, codec] =
    name === "grpc" ? ["h2", "http2_protocol_options", "HTTP2"] : ["http/1.1", "http_protocol_options", "HTTP1"];
  const certificate = { certificate_chain: { filename: tls.certFile }, private_key: { filename: tls.keyFile } };
  const common_tls_context = { alpn_protocols: [alpn], tls_certificates: [certificate] };
  const protocol = "upstreams.http.v3.HttpProtocolOptions";
  const lb_endpoints = memberPorts.map((port) => ({ endpoint: { address: loopback(port) } }));
  const timing = { interval: "0.25s", no_traffic_interval: "0.25s", timeout: "5s" };
  const http_health_check = { path: "/readyz", codec_client_type: codec };
  return {
    name,
    load_assignment: { cluster_name: name, endpoints: [{ lb_endpoints }] },
    health_checks: [{ ...timing, healthy_threshold: 1, unhealthy_threshold: 1, http_health_check }],
    typed_extension_protocol_options: {
      [`envoy.extensions.${protocol}`]: extension(protocol, { explicit_http_config: { [options]: {} } }),
    },
    transport_socket: {
      name: "tls",
      typed_config: extension("transport_sockets.tls.v3.UpstreamTlsContext", { common_tls_context }),
    },
  };
}

function extension(type: string, fields: object = {}): object {
  return { "@type": `type.googleapis.com/envoy.extensions.${type}`, ...fields };
}

function loopback(port: number): object {
  return { socket_address: { address: "127.0.0.1", port_value: port } };
}

function write(folder: string, name: string, content: string): string {
  writeFileSync(join(folder, name), content);
  return join(folder, name);
}
