/**
 * Maps messages about the directory to and from their fields on the wire.
 * @module
 */

import type { cinema } from "../../proto/gen/cluster.js";
import { malformed } from "../../remote/wire/spi.ts";
import type { DirectoryChange, DirectoryPage, DirectoryRequest } from "../directory/entry.ts";
import type { NameAnnouncement } from "../directory/name_announcements.ts";
import type { MemberRecord } from "../membership/member.ts";
import { CHANGES_MAX } from "./limits.ts";
import { atMost } from "./reader.ts";
import { nodeInfoOf, recordOf } from "./records.ts";

/** A directory request or its answer. */
export interface DirectoryMessage {
  /** Which cluster it is for. */
  readonly cluster: number;
  /** The record of the sender. */
  readonly sender: MemberRecord;
  /** A request for the changes since a version, a page of those changes, or announcements ("handovers" on the wire). */
  readonly body:
    | { readonly kind: "request" } & DirectoryRequest
    | { readonly kind: "page"; readonly page: DirectoryPage }
    | { readonly kind: "handovers"; readonly handovers: readonly NameAnnouncement[] };
}

/** The fields of a message. */
export function directoryFieldsOf({ cluster, sender, body }: DirectoryMessage): cinema.IDirectoryMessage {
  const head = { cluster, sender: nodeInfoOf(sender) };
  if (body.kind === "request") return { ...head, request: body };
  if (body.kind === "handovers") return { ...head, handovers: body };
  const changes = body.page.changes.map((one) => one.actorType === undefined ? { ...one, isRemoved: true } : one);
  return { ...head, page: { ...body.page, changes } };
}

/** An upper bound on the bytes of an announcement. */
export function announcementBytesOf({ name, node, reason }: NameAnnouncement): number {
  return ANNOUNCEMENT_BYTES + UTF8.encode(name + node + reason).length;
}

/** Tags, lengths and three numbers. */
const ANNOUNCEMENT_BYTES = 40;

const UTF8 = new TextEncoder();

/** Validates a decoded message. */
export function directoryOf(message: cinema.DirectoryMessage): DirectoryMessage {
  const body = bodyOf(message);
  if (!message.sender || !body) throw malformed("a message about the directory is incomplete");
  return { cluster: message.cluster, sender: recordOf(message.sender), body };
}

// A spread copies only the fields that were sent: protobufjs keeps the defaults on the prototype.
function bodyOf({ request, page, handovers }: cinema.DirectoryMessage): DirectoryMessage["body"] | undefined {
  if (request) {
    const { uid, since, compacted } = request;
    return { kind: "request", ...request, uid, since, compacted };
  }
  if (page) {
    const { uid, since, version, compacted } = page;
    const changes = atMost(CHANGES_MAX, "changes", page.changes).map(changeOf);
    return { kind: "page", page: { ...page, uid, since, version, changes, compacted } };
  }
  if (!handovers) return undefined;
  return { kind: "handovers", handovers: atMost(CHANGES_MAX, "handovers", handovers.handovers).map(announcementOf) };
}

function announcementOf({ name, node, uid, entryUid, addedIn, reason }: cinema.Handover): NameAnnouncement {
  return { name, node, uid, entryUid, addedIn, reason } satisfies Required<NameAnnouncement>;
}

function changeOf(fields: cinema.DirectoryChange): DirectoryChange {
  const { name, actorType, entryUid, isRemoved, reason, addedIn, predecessorReason } = fields;
  if (name === "") throw malformed("an entry of the directory has no name");
  // Drop the fields that do not apply, so that a change is unambiguously a removal or a registration.
  if (isRemoved) return { name, actorType: undefined, entryUid: 0, reason };
  // A literal is much faster than a spread.
  const change = addedIn === 0
    ? { name, actorType, entryUid, reason: "" }
    : { name, actorType, entryUid, reason: "", addedIn } satisfies Required<Omit<DirectoryChange, "predecessorReason">>;
  return predecessorReason === "" ? change : { ...change, predecessorReason };
}
