// Generated from proto/cluster.proto by `deno task generate proto`. Do not edit.
import type { Reader, Writer } from "protobufjs";

type Uint64 = number;

/** The messages of the wire. */
export namespace cinema {
  /** What ClusterMessage is made from. */
  interface IClusterMessage {
    envelope?: Uint8Array | null | undefined;
    gossip?: IGossipMessage | null | undefined;
    packet?: IPacket | null | undefined;
    directory?: IDirectoryMessage | null | undefined;
  }
  /** A message: see the schema. */
  class ClusterMessage implements IClusterMessage {
    constructor(properties?: IClusterMessage);
    envelope: Uint8Array | null;
    gossip: GossipMessage | null;
    packet: Packet | null;
    directory: DirectoryMessage | null;
    static encode(message: IClusterMessage, writer?: Writer): Writer;
    static decode(reader: Reader | Uint8Array, length?: number): ClusterMessage;
  }
  /** What GossipMessage is made from. */
  interface IGossipMessage {
    members?: readonly INodeInfo[] | null | undefined;
    actors?: readonly IActorLocation[] | null | undefined;
  }
  /** A message: see the schema. */
  class GossipMessage implements IGossipMessage {
    constructor(properties?: IGossipMessage);
    members: readonly NodeInfo[];
    actors: readonly ActorLocation[];
    static encode(message: IGossipMessage, writer?: Writer): Writer;
    static decode(reader: Reader | Uint8Array, length?: number): GossipMessage;
  }
  /** What NodeInfo is made from. */
  interface INodeInfo {
    id?: string | null | undefined;
    addr?: string | null | undefined;
    status?: NodeStatus | null | undefined;
    uid?: Uint64 | null | undefined;
    incarnation?: Uint64 | null | undefined;
    version?: Uint64 | null | undefined;
    from?: string | null | undefined;
    isRefused?: boolean | null | undefined;
    goneMs?: Uint64 | null | undefined;
    isForgotten?: boolean | null | undefined;
  }
  /** A message: see the schema. */
  class NodeInfo implements INodeInfo {
    constructor(properties?: INodeInfo);
    id: string;
    addr: string;
    status: NodeStatus;
    uid: Uint64;
    incarnation: Uint64;
    version: Uint64;
    from: string;
    isRefused: boolean;
    goneMs: Uint64;
    isForgotten: boolean;
    static encode(message: INodeInfo, writer?: Writer): Writer;
    static decode(reader: Reader | Uint8Array, length?: number): NodeInfo;
  }
  /** An enumeration: see the schema. */
  enum NodeStatus {
    UP = 0,
    SUSPECT = 1,
    DOWN = 2,
    LEFT = 3,
  }
  /** What ActorLocation is made from. */
  interface IActorLocation {
    actorId?: string | null | undefined;
    nodeId?: string | null | undefined;
    actorType?: string | null | undefined;
  }
  /** A message: see the schema. */
  class ActorLocation implements IActorLocation {
    constructor(properties?: IActorLocation);
    actorId: string;
    nodeId: string;
    actorType: string;
    static encode(message: IActorLocation, writer?: Writer): Writer;
    static decode(reader: Reader | Uint8Array, length?: number): ActorLocation;
  }
  /** What Packet is made from. */
  interface IPacket {
    cluster?: number | null | undefined;
    sender?: INodeInfo | null | undefined;
    updates?: readonly INodeInfo[] | null | undefined;
    ping?: IPing | null | undefined;
    ack?: IAck | null | undefined;
    pingReq?: IPingReq | null | undefined;
    nack?: IAck | null | undefined;
    digest?: IDigest | null | undefined;
    state?: IState | null | undefined;
    refusal?: IGossipRefusal | null | undefined;
    drainMs?: number | null | undefined;
  }
  /** A message: see the schema. */
  class Packet implements IPacket {
    constructor(properties?: IPacket);
    cluster: number;
    sender: NodeInfo | null;
    updates: readonly NodeInfo[];
    ping: Ping | null;
    ack: Ack | null;
    pingReq: PingReq | null;
    nack: Ack | null;
    digest: Digest | null;
    state: State | null;
    refusal: GossipRefusal | null;
    drainMs: number;
    static encode(message: IPacket, writer?: Writer): Writer;
    static decode(reader: Reader | Uint8Array, length?: number): Packet;
  }
  /** What Ping is made from. */
  interface IPing {
    sequence?: Uint64 | null | undefined;
    id?: string | null | undefined;
    uid?: Uint64 | null | undefined;
  }
  /** A message: see the schema. */
  class Ping implements IPing {
    constructor(properties?: IPing);
    sequence: Uint64;
    id: string;
    uid: Uint64;
    static encode(message: IPing, writer?: Writer): Writer;
    static decode(reader: Reader | Uint8Array, length?: number): Ping;
  }
  /** What Ack is made from. */
  interface IAck {
    sequence?: Uint64 | null | undefined;
  }
  /** A message: see the schema. */
  class Ack implements IAck {
    constructor(properties?: IAck);
    sequence: Uint64;
    static encode(message: IAck, writer?: Writer): Writer;
    static decode(reader: Reader | Uint8Array, length?: number): Ack;
  }
  /** What PingReq is made from. */
  interface IPingReq {
    sequence?: Uint64 | null | undefined;
    id?: string | null | undefined;
    uid?: Uint64 | null | undefined;
    addr?: string | null | undefined;
  }
  /** A message: see the schema. */
  class PingReq implements IPingReq {
    constructor(properties?: IPingReq);
    sequence: Uint64;
    id: string;
    uid: Uint64;
    addr: string;
    static encode(message: IPingReq, writer?: Writer): Writer;
    static decode(reader: Reader | Uint8Array, length?: number): PingReq;
  }
  /** What Digest is made from. */
  interface IDigest {
    digest?: number | null | undefined;
    isJoin?: boolean | null | undefined;
  }
  /** A message: see the schema. */
  class Digest implements IDigest {
    constructor(properties?: IDigest);
    digest: number;
    isJoin: boolean;
    static encode(message: IDigest, writer?: Writer): Writer;
    static decode(reader: Reader | Uint8Array, length?: number): Digest;
  }
  /** What State is made from. */
  interface IState {
    records?: readonly INodeInfo[] | null | undefined;
    wantsReply?: boolean | null | undefined;
  }
  /** A message: see the schema. */
  class State implements IState {
    constructor(properties?: IState);
    records: readonly NodeInfo[];
    wantsReply: boolean;
    static encode(message: IState, writer?: Writer): Writer;
    static decode(reader: Reader | Uint8Array, length?: number): State;
  }
  /** What GossipRefusal is made from. */
  interface IGossipRefusal {
    code?: GossipRefusal.Code | null | undefined;
    message?: string | null | undefined;
  }
  /** A message: see the schema. */
  class GossipRefusal implements IGossipRefusal {
    constructor(properties?: IGossipRefusal);
    code: GossipRefusal.Code;
    message: string;
    static encode(message: IGossipRefusal, writer?: Writer): Writer;
    static decode(reader: Reader | Uint8Array, length?: number): GossipRefusal;
  }
  /** What belongs to GossipRefusal. */
  namespace GossipRefusal {
    /** An enumeration: see the schema. */
    enum Code {
      CODE_UNSPECIFIED = 0,
      CODE_CLUSTER = 1,
      CODE_ID_TAKEN = 2,
      CODE_UNREACHABLE = 3,
    }
  }
  /** What DirectoryMessage is made from. */
  interface IDirectoryMessage {
    cluster?: number | null | undefined;
    sender?: INodeInfo | null | undefined;
    request?: IDirectoryRequest | null | undefined;
    page?: IDirectoryPage | null | undefined;
    handovers?: IHandovers | null | undefined;
  }
  /** A message: see the schema. */
  class DirectoryMessage implements IDirectoryMessage {
    constructor(properties?: IDirectoryMessage);
    cluster: number;
    sender: NodeInfo | null;
    request: DirectoryRequest | null;
    page: DirectoryPage | null;
    handovers: Handovers | null;
    static encode(message: IDirectoryMessage, writer?: Writer): Writer;
    static decode(reader: Reader | Uint8Array, length?: number): DirectoryMessage;
  }
  /** What Handovers is made from. */
  interface IHandovers {
    handovers?: readonly IHandover[] | null | undefined;
  }
  /** A message: see the schema. */
  class Handovers implements IHandovers {
    constructor(properties?: IHandovers);
    handovers: readonly Handover[];
    static encode(message: IHandovers, writer?: Writer): Writer;
    static decode(reader: Reader | Uint8Array, length?: number): Handovers;
  }
  /** What Handover is made from. */
  interface IHandover {
    name?: string | null | undefined;
    node?: string | null | undefined;
    uid?: Uint64 | null | undefined;
    entryUid?: Uint64 | null | undefined;
    addedIn?: Uint64 | null | undefined;
    reason?: string | null | undefined;
  }
  /** A message: see the schema. */
  class Handover implements IHandover {
    constructor(properties?: IHandover);
    name: string;
    node: string;
    uid: Uint64;
    entryUid: Uint64;
    addedIn: Uint64;
    reason: string;
    static encode(message: IHandover, writer?: Writer): Writer;
    static decode(reader: Reader | Uint8Array, length?: number): Handover;
  }
  /** What DirectoryRequest is made from. */
  interface IDirectoryRequest {
    uid?: Uint64 | null | undefined;
    since?: Uint64 | null | undefined;
    compacted?: Uint64 | null | undefined;
    node?: string | null | undefined;
    until?: Uint64 | null | undefined;
    bytesMax?: Uint64 | null | undefined;
  }
  /** A message: see the schema. */
  class DirectoryRequest implements IDirectoryRequest {
    constructor(properties?: IDirectoryRequest);
    uid: Uint64;
    since: Uint64;
    compacted: Uint64;
    node: string;
    until: Uint64;
    bytesMax: Uint64;
    static encode(message: IDirectoryRequest, writer?: Writer): Writer;
    static decode(reader: Reader | Uint8Array, length?: number): DirectoryRequest;
  }
  /** What DirectoryPage is made from. */
  interface IDirectoryPage {
    uid?: Uint64 | null | undefined;
    since?: Uint64 | null | undefined;
    version?: Uint64 | null | undefined;
    changes?: readonly IDirectoryChange[] | null | undefined;
    compacted?: Uint64 | null | undefined;
    node?: string | null | undefined;
  }
  /** A message: see the schema. */
  class DirectoryPage implements IDirectoryPage {
    constructor(properties?: IDirectoryPage);
    uid: Uint64;
    since: Uint64;
    version: Uint64;
    changes: readonly DirectoryChange[];
    compacted: Uint64;
    node: string;
    static encode(message: IDirectoryPage, writer?: Writer): Writer;
    static decode(reader: Reader | Uint8Array, length?: number): DirectoryPage;
  }
  /** What DirectoryChange is made from. */
  interface IDirectoryChange {
    name?: string | null | undefined;
    actorType?: string | null | undefined;
    entryUid?: Uint64 | null | undefined;
    isRemoved?: boolean | null | undefined;
    reason?: string | null | undefined;
    addedIn?: Uint64 | null | undefined;
    predecessorReason?: string | null | undefined;
  }
  /** A message: see the schema. */
  class DirectoryChange implements IDirectoryChange {
    constructor(properties?: IDirectoryChange);
    name: string;
    actorType: string;
    entryUid: Uint64;
    isRemoved: boolean;
    reason: string;
    addedIn: Uint64;
    predecessorReason: string;
    static encode(message: IDirectoryChange, writer?: Writer): Writer;
    static decode(reader: Reader | Uint8Array, length?: number): DirectoryChange;
  }
}
