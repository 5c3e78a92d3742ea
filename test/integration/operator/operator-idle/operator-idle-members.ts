import type { DescMethod } from "@bufbuild/protobuf";
import { Server, ServerCredentials, type handleUnaryCall } from "@grpc/grpc-js";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { createServer as createHttpsServer } from "node:https";
import { secretText, type SecretData } from "#/operator/certificates/secret-data.ts";
import { PORTS } from "#/operator/types/names.ts";
import { Membership } from "#/server/lib/proto/gen/kvorum_membership_pb.js";
import { Cluster, KV, Maintenance } from "#/server/lib/proto/gen/rpc_pb.js";
import { RpcError } from "#/server/lib/rpc/status.ts";
import type { SimulatedMembers } from "#/test/simulation/operator/controllers/simulated-members.ts";
import { methodDefinition } from "#/test/support/operator/fake-etcd.ts";

/** The methods that the operator calls, each with the name of the client's service that provides it. */
const METHODS: readonly (readonly [service: string, method: DescMethod])[] = [
  ["kv", KV.method.range],
  ["maintenance", Maintenance.method.status],
  ["maintenance", Maintenance.method.moveLeader],
  ["cluster", Cluster.method.memberList],
  ["cluster", Cluster.method.memberAdd],
  ["cluster", Cluster.method.memberPromote],
  ["cluster", Cluster.method.memberRemove],
  ["membership", Membership.method.replace],
];

type ClientServices = Readonly<Record<string, Readonly<Record<string, (request: unknown) => Promise<object>>>>>;

/**
 * Serves simulated members on real sockets. Each pod has a local address of this machine, with a client port and a peer
 * port.
 */
export class MemberEndpoints {
  readonly #members: SimulatedMembers;
  readonly #pods = new Map<string, { readonly certificate: string | undefined; close(): void }>();

  constructor(members: SimulatedMembers) {
    this.#members = members;
  }

  /**
   * Listens on the addresses of the running pods. Uses TLS if the pod's cluster has a Secret for its members. A renewed
   * certificate closes the pod's connections.
   */
  async listen(findSecret: (cluster: string) => SecretData | undefined): Promise<void> {
    for (const [ip, pod] of this.#pods) {
      const process = this.#members.processes.get(ip);
      if (process && (findSecret(process.cluster)?.["tls.crt"] ?? pod.certificate) === pod.certificate) continue;
      pod.close();
      this.#pods.delete(ip);
    }
    for (const { ip, cluster } of this.#members.processes.values()) {
      if (this.#pods.has(ip)) continue;
      const grpc = this.#grpcServer(ip);
      const secret = findSecret(cluster);
      const pem = (key: string): Buffer => Buffer.from(secretText(secret, key) ?? "");
      const [ca, cert, key] = [pem("ca.crt"), pem("tls.crt"), pem("tls.key")];
      const credentials = secret
        ? ServerCredentials.createSsl(ca, [{ cert_chain: cert, private_key: key }], true)
        : ServerCredentials.createInsecure();
      await new Promise<void>((resolve, reject) => {
        const done = (error: Error | null): void => (error ? reject(error) : resolve());
        grpc.bindAsync(`${ip}:${String(PORTS.client)}`, credentials, done);
      });
      const http = secret ? createHttpsServer({ ca, cert, key, requestCert: true }) : createServer();
      http.on("request", (request: IncomingMessage, response: ServerResponse) => void this.#serve(request, response));
      await new Promise<void>((resolve) => http.listen(PORTS.peer, ip, resolve));
      http.unref();
      const close = (): void => {
        grpc.forceShutdown();
        http.close().closeAllConnections();
      };
      this.#pods.set(ip, { certificate: secret?.["tls.crt"], close });
    }
  }

  close(): void {
    for (const pod of this.#pods.values()) pod.close();
  }

  /**
   * Creates a gRPC server for one pod. Pods cannot share a server, because a TLS call carries the Service's name
   * instead of the pod's address.
   */
  #grpcServer(ip: string): Server {
    const server = new Server();
    for (const [service, method] of METHODS)
      server.addService(
        { [method.name]: methodDefinition(method) },
        { [method.name]: this.#handler(ip, service, method) },
      );
    return server;
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    let body = "";
    for await (const chunk of request as AsyncIterable<Buffer>) body += chunk.toString();
    try {
      const url = `http://${request.socket.localAddress ?? ""}${request.url ?? "/"}`;
      const { status, text } = await this.#members.requestPeer(url, body === "" ? {} : { body });
      response.writeHead(status).end(text);
    } catch {
      // The pod is gone.
      request.socket.destroy();
    }
  }

  #handler(ip: string, service: string, method: DescMethod): handleUnaryCall<unknown, unknown> {
    return (call, callback) => {
      const client = this.#members.clients.clientFor(
        `http://${ip}:${String(PORTS.client)}`,
      ) as unknown as ClientServices;
      const result = client[service]?.[method.localName]?.(call.request) ?? Promise.resolve({});
      result.then(
        (response) => callback(null, response),
        (error: unknown) => {
          const { code, message } = error instanceof RpcError ? error : { code: 2, message: String(error) };
          callback({ code, details: message });
        },
      );
    };
  }
}
