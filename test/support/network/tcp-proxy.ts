import { connect, createServer, type Server, type Socket } from "node:net";
import { freePorts } from "./free-ports.ts";

/** A connection through the proxy, seen from the client's side. */
export interface ProxiedConnection {
  /** The first chunk that the client sent. It identifies the purpose of the connection. */
  readonly opening: Buffer;
  /** Bytes forwarded to the server so far. */
  readonly sentBytes: number;
  cut(): void;
}

/** A TCP proxy that lets a test observe every chunk that clients send, and close their connections. */
export class TcpProxy {
  readonly port: number;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();

  private constructor(port: number, server: Server) {
    this.port = port;
    this.#server = server;
  }

  /** Starts a proxy. `onSent` runs after each chunk that is forwarded to the server. */
  static async start(targetPort: number, onSent: (connection: ProxiedConnection) => void): Promise<TcpProxy> {
    const [port = 0] = await freePorts(1);
    const server = createServer();
    const proxy = new TcpProxy(port, server);
    server.on("connection", (client: Socket) => proxy.#forward(client, targetPort, onSent));
    await new Promise<void>((resolve) => server.listen(port, "127.0.0.1", resolve));
    return proxy;
  }

  stop(): void {
    this.#server.close();
    this.cutAll();
  }

  /** Closes the open connections, and keeps accepting new ones. */
  cutAll(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  #forward(client: Socket, targetPort: number, onSent: (connection: ProxiedConnection) => void): void {
    const server = connect(targetPort, "127.0.0.1");
    const socketPair = [client, server];
    const cut = (): void => {
      for (const socket of socketPair) socket.destroy();
    };
    for (const socket of socketPair) {
      this.#sockets.add(socket);
      socket.setNoDelay(true);
      socket.on("error", cut);
      socket.on("close", () => {
        this.#sockets.delete(socket);
        cut();
      });
    }
    const connection: { opening: Buffer; sentBytes: number; cut: () => void } = {
      opening: Buffer.alloc(0),
      sentBytes: 0,
      cut,
    };
    client.on("data", (chunk: Buffer) => {
      if (connection.sentBytes === 0) connection.opening = chunk;
      connection.sentBytes += chunk.length;
      if (!server.write(chunk)) {
        client.pause();
        server.once("drain", () => client.resume());
      }
      onSent(connection);
    });
    server.pipe(client);
    client.on("end", () => server.end());
  }
}
