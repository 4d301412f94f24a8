import { adoptionCodes } from './adoption-codes.ts';
import type { CodeMeaning } from './code-meaning.ts';
import { controlCodes } from './control-codes.ts';
import { dataCodes } from './data-codes.ts';
import { etcdCodes } from './etcd-codes.ts';
import { howToStart } from './how-to-start.ts';
import { clusterRequestCodes } from './order-codes.ts';
import { pkiCodes } from './pki-codes.ts';
import { snapshotCodes } from './snapshot-codes.ts';
import { storeCodes } from './store-codes.ts';
import { tlsCodes } from './tls-codes.ts';

const meanings: Readonly<Record<string, CodeMeaning>> = {
  E2D_ADDRESS_LOST: {
    exit: 1,
    sentence: 'This machine does not have the address any more that it had when e2d was started.',
    remedy: 'Start e2d again, unless a supervisor does: it uses the address of today.',
  },
  ...adoptionCodes,
  E2D_ALREADY_RUNNING: {
    exit: 1,
    sentence: 'Another e2d owns the state dir.',
    remedy: 'Stop it, or give each node a --data-dir and --state-dir of its own.',
  },
  E2D_ANNOUNCEMENT_TOO_LONG: {
    exit: 1,
    sentence: 'What the node must tell its peers does not fit into gossip.',
    remedy: 'Use IP addresses or shorter host names.',
  },
  E2D_AUTH_UNFINISHED: {
    exit: 1,
    sentence: 'Changing who may do what in etcd was cut short.',
    remedy: 'Run it again: it goes on from where it was.',
  },
  E2D_AUTH_UNSAFE: {
    exit: 1,
    sentence:
      'Users are not demanded by etcd, because e2d would be locked out, or nobody would be.',
    remedy: 'Do what the list says, and run it again; docs/users.md tells why.',
  },
  E2D_BAD_CERTIFICATE: {
    exit: 1,
    sentence: 'A file of certificates holds one that cannot be read, or far too many.',
    remedy: 'Name a file with X.509 certificates in PEM, the needed ones only.',
  },
  E2D_BAD_CONFIG: {
    exit: 2,
    sentence: 'Flags, variables or the file hold what is not allowed; all of it is listed.',
    remedy: 'Correct what is listed; "e2d run --help" shows every option.',
  },
  E2D_BAD_ETCD_ARGS: {
    exit: 2,
    sentence: 'The extra arguments for etcd cannot be read, or touch what e2d sets itself.',
    remedy: 'Correct --etcd-extra-args.',
  },
  E2D_BAD_USER: {
    exit: 2,
    sentence: 'That cannot be the name of a user, or the prefix of its keys.',
    remedy: 'Choose another name; root, backup and e2d are taken.',
  },
  E2D_CHAIN_BROKEN: {
    exit: 1,
    sentence: 'The changes that are stored since a full snapshot break off before what is wanted.',
    remedy: 'Go to the newest revision that the message names, or to a newer full snapshot.',
  },
  E2D_BUNDLE_INVALID: {
    exit: 2,
    sentence: 'The incident bundle is damaged, too large, or in an unknown format.',
    remedy: 'Copy it again, or collect a new one with "e2d inspect --bundle FILE".',
  },
  ...controlCodes,
  ...dataCodes,
  ...etcdCodes,
  E2D_DISCOVERY: {
    exit: 1,
    sentence: 'A source of --peer-discovery cannot tell where the other nodes are.',
    remedy: 'It is asked again; the message says what it lacks.',
  },
  E2D_DISK: {
    exit: 1,
    sentence: 'A disk is full, read-only or broken, or e2d may not use it.',
    remedy: 'Mend the disk, or let the user that e2d runs as write to it.',
  },
  E2D_DISK_FULL: {
    exit: 1,
    sentence: 'There is no room on the disk for what is to be restored or proven.',
    remedy: 'Make room: old data that was moved aside is one place.',
  },
  E2D_FAILED: {
    exit: 1,
    sentence: 'The node cannot go on.',
    remedy: 'Look at the lines before this one in the log.',
  },
  E2D_FOREIGN_ETCD: {
    exit: 1,
    sentence: 'The etcd that runs on the data dir is not the one of this node.',
    remedy: 'Stop it, or start e2d with the same --name.',
  },
  E2D_GOSSIP_ADDR: {
    exit: 1,
    sentence: 'Gossip cannot listen at its address.',
    remedy:
      'End the program that uses it, or give --gossip-addr another port, which the ' +
      '--bootstrap-addrs of the other nodes then name.',
  },
  E2D_GOSSIP_KEY: {
    exit: 1,
    sentence: 'The gossip key file cannot be read, is open to others or holds no usable keys.',
    remedy: 'Make one with "e2d gossip-key generate", and give it mode 0600.',
  },
  E2D_HTTP_ADDR: {
    exit: 1,
    sentence: 'Health and metrics cannot be served at their address.',
    remedy: 'Give --http-addr an address of this machine with a port that nothing else uses.',
  },
  E2D_IDENTITY_CHANGED: {
    exit: 1,
    sentence: 'The data dir belongs to a node with another name, address or cluster size.',
    remedy: 'Start it as before, or give a new node a data dir of its own.',
  },
  E2D_IDENTITY_UNREADABLE: {
    exit: 1,
    sentence: 'The file with the identity of the node cannot be read.',
    remedy: 'Restore it or move it aside, knowing which node this is.',
  },
  E2D_INTERRUPTED: {
    exit: 130,
    sentence: 'A signal ended the work before it was done.',
    remedy: 'Run the command again.',
  },
  E2D_KEY_EXISTS: {
    exit: 1,
    sentence: 'The key that was to be brought back exists in the cluster.',
    remedy: 'Delete it first, or write the value of --output FILE with etcdctl.',
  },
  E2D_KEY_UNKNOWN: {
    exit: 1,
    sentence: 'The key was not there at the moment that was named.',
    remedy: 'Name another moment with --at; "e2d snapshot log" shows its changes.',
  },
  E2D_KUBERNETES_SERVICE: {
    exit: 1,
    sentence:
      'The service that clients are to find etcd by chooses its endpoints itself, is another cluster’s, or is to be in a namespace that does not exist.',
    remedy:
      'Name one of its own, without a selector and in a namespace that exists, in --k8s-endpoints; e2d makes it where it is missing.',
  },
  E2D_LAST_MEMBER: {
    exit: 1,
    sentence: 'The only member of a cluster was to leave it.',
    remedy: 'Have others join first: "e2d cluster set --size 3".',
  },
  E2D_LOG_DAMAGED: {
    exit: 2,
    sentence: 'A line of the event log is not what e2d wrote.',
    remedy: 'Copy the file again from the node, or leave that segment out.',
  },
  E2D_LOG_FOREIGN: {
    exit: 2,
    sentence: 'That file is no event log of e2d.',
    remedy: 'Give files, or a folder, from <state-dir>/events of a node.',
  },
  E2D_LOG_UNREADABLE: {
    exit: 2,
    sentence: 'The event log cannot be read.',
    remedy: 'Name a file or folder of <state-dir>/events that this user can read.',
  },
  E2D_LOG_VERSION: {
    exit: 2,
    sentence: 'The event log has a format that this version of e2d does not know.',
    remedy: 'Use the version of e2d that recorded it.',
  },
  E2D_MARK_DAMAGED: {
    exit: 1,
    sentence: 'What the machine remembers of its disks is damaged, and the data is not here.',
    remedy: 'Bring the data back, or remove the file that is named if there never was any.',
  },
  E2D_MOVE_ASIDE: {
    exit: 1,
    sentence: 'Old data could not be moved aside.',
    remedy: 'Make sure that it lies on the file system of the data dir.',
  },
  E2D_NOT_AVAILABLE: {
    exit: 1,
    sentence: 'This version of e2d cannot do that yet.',
    remedy: 'Use a later version, or do without.',
  },
  E2D_NOT_CONFIRMED: {
    exit: 2,
    sentence: 'What needs a word of yours was not confirmed, so nothing was done.',
    remedy: 'Call the command again, or give --yes.',
  },
  E2D_NOT_READY: {
    exit: 1,
    sentence: 'A file, a name or an address that the configuration names is not there yet.',
    remedy: 'Correct the option, or have what it names be there; "e2d run" waits for it.',
  },
  E2D_NOT_RUNNING: {
    exit: 1,
    sentence: 'No e2d runs with this state dir.',
    remedy:
      `Start it with ${howToStart}; or give the --config or --data-dir that it was started with. ` +
      'If it runs, its log says what it still waits for.',
  },
  E2D_NO_ENDPOINTS: {
    exit: 1,
    sentence: 'No member of the cluster is known to serve clients now.',
    remedy: 'Look at "e2d status", which says what the cluster waits for.',
  },
  E2D_NO_LINEAGE: {
    exit: 1,
    sentence: 'The cluster has no record of e2d, so its lineage is not known.',
    remedy: 'Use --output to save a plain file, or run the cluster with e2d.',
  },
  E2D_NO_PICTURE: {
    exit: 1,
    sentence: 'A picture of a chart is not among those that this e2d was delivered with.',
    remedy: 'Install e2d anew, or use --format mermaid, which needs no picture.',
  },
  E2D_NO_STORE: {
    exit: 1,
    sentence: 'No snapshot store is configured on the node.',
    remedy: 'Start e2d with --snapshot-backup-url.',
  },
  E2D_NO_SUCH_ENTRY: {
    exit: 2,
    sentence: 'The event logs hold no such entry or moment.',
    remedy: '"e2d replay --states FILE..." lists the moments at which the state changed.',
  },
  E2D_NO_TERMINAL: {
    exit: 2,
    sentence: 'What draws on a terminal and reads keys was started without one.',
    remedy: 'Run it in a terminal, or use the flag that does without.',
  },
  E2D_OUTPUT_FILE: {
    exit: 1,
    sentence: 'The file that was asked for cannot be written.',
    remedy: 'Name a file in a folder that this user can write to.',
  },
  E2D_PAGE_SERVER: {
    exit: 1,
    sentence: 'The page cannot be served on this machine.',
    remedy: 'Leave --port out to be given a port that can be used.',
  },
  ...pkiCodes,
  E2D_PLAYGROUND_FOLDER: {
    exit: 1,
    sentence: 'The folder for temporary files has too long a path for the sockets in it.',
    remedy: 'Set TMPDIR to a shorter one.',
  },
  E2D_PORT_TAKEN: {
    exit: 1,
    sentence: 'The port of the page is taken by another program.',
    remedy: 'Name a free one with --port, or leave --port out.',
  },
  E2D_REFUSED: {
    exit: 1,
    sentence: 'The configuration contradicts the cluster.',
    remedy: 'Start the node with what the cluster expects, or name another cluster.',
  },
  E2D_REPLACEMENT_REFUSED: {
    exit: 1,
    sentence: 'A member whose data differs cannot be replaced now without a risk for the others.',
    remedy: 'The error says what is in the way: mend that, and call the command again.',
  },
  E2D_RESTORE_FAILED: {
    exit: 1,
    sentence: 'A snapshot could not be restored or checked here, which does not mean it is bad.',
    remedy: 'Remove the cause on this machine and try again.',
  },
  E2D_RESTORE_REFUSED: {
    exit: 1,
    sentence: 'The node or the cluster is not in a state in which that restore could be ordered.',
    remedy: 'Look at "e2d status"; nothing was done.',
  },
  E2D_RESTORE_UNFINISHED: {
    exit: 1,
    sentence: 'A restore that was ordered was not done when the time to watch it was over.',
    remedy: 'It goes on by itself: watch it with "e2d status" and "e2d inspect".',
  },
  E2D_ROTATION_OBSTRUCTED: {
    exit: 1,
    sentence: 'A file of this node does not follow the change of authorities.',
    remedy: 'Put it right as the sentence says; the node goes on by itself.',
  },
  E2D_ROTATION_REFUSED: {
    exit: 1,
    sentence: 'The authorities of the cluster are not changed, for not all is as it must be first.',
    remedy: 'Do what the sentence says, and run it again; docs/pki-rotation.md tells why.',
  },
  E2D_SETTINGS_REFUSED: {
    exit: 1,
    sentence: 'etcd does not start with the settings that were ordered for all members.',
    remedy: 'Order others with "e2d cluster set --etcd"; "e2d status" on that node tells more.',
  },
  ...snapshotCodes,
  E2D_STATE_DIR: {
    exit: 1,
    sentence: 'The state dir, or something in it, belongs to another user.',
    remedy: 'Give e2d a --state-dir that is its own user’s alone.',
  },
  ...storeCodes,
  ...clusterRequestCodes,
  ...tlsCodes,
  E2D_UNKNOWN_COMMAND: {
    exit: 2,
    sentence: 'e2d has no such command.',
    remedy: '"e2d help" lists the commands.',
  },
  E2D_UNKNOWN_MEMBER: {
    exit: 2,
    sentence: 'The cluster has no member of that name.',
    remedy: 'Name one that "e2d status" lists.',
  },
  E2D_UNKNOWN_WORD: {
    exit: 2,
    sentence: 'There is nothing of that name to explain, or more than one thing.',
    remedy: '"e2d explain" lists all that can be explained.',
  },
  E2D_UPGRADE_REFUSED: {
    exit: 1,
    sentence: 'No way leads from the version of etcd that runs to the one that was asked for.',
    remedy: 'Choose one that the sentence allows; docs/upgrades.md has the ways.',
  },
  E2D_USER_EXISTS: {
    exit: 1,
    sentence: 'There is a user or a role of that name already.',
    remedy: 'Nothing was changed; look at it with etcdctl.',
  },
  E2D_WRONG_LINEAGE: {
    exit: 1,
    sentence: 'The cluster is of another lineage than the one that was to be written.',
    remedy: 'Nothing was written; look at "e2d status" and "e2d snapshot list".',
  },
};

/**
 * Every code of `E2dError`. Programs match on the code, so its meaning never changes. Exit code 2
 * stops a supervisor from retrying, and is used only if an operator must change the request.
 * Otherwise it is 1, because a file, an address, a certificate or another node may be fine a minute
 * later.
 */
export const codes: Readonly<Record<string, CodeMeaning>> = Object.fromEntries(
  Object.entries(meanings).sort(([one], [other]) => (one < other ? -1 : 1)),
);
