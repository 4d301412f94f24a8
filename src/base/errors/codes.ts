import {
  machine,
  option,
  outsideHelm,
  runOn,
  setOptions,
} from '../../../machines/advice/wording.ts';
import { adoptionCodes } from './adoption-codes.ts';
import type { CodeMeaning } from './code-meaning.ts';
import { controlCodes } from './control-codes.ts';
import { dataCodes } from './data-codes.ts';
import { etcdCodes } from './etcd-codes.ts';
import { pkiCodes } from './pki-codes.ts';
import { clusterRequestCodes } from './request-codes.ts';
import { say } from './say.ts';
import { snapshotCodes } from './snapshot-codes.ts';
import { storeCodes } from './store-codes.ts';
import { tlsCodes } from './tls-codes.ts';

const meanings: Readonly<Record<string, CodeMeaning>> = {
  E2D_ADDRESS_LOST: {
    exit: 1,
    sentence: say`This ${machine} no longer has the address that it had when e2d started.`,
    remedy: 'Restart e2d, unless a supervisor does so. It then uses the current address.',
  },
  ...adoptionCodes,
  E2D_ALREADY_RUNNING: {
    exit: 1,
    sentence: 'Another e2d is using the state directory.',
    remedy: say`Stop it${outsideHelm(', or give each node its own --data-dir and --state-dir')}.`,
  },
  E2D_ANNOUNCEMENT_TOO_LONG: {
    exit: 1,
    sentence: "The node's metadata is too large for a gossip message.",
    remedy: 'Use IP addresses or shorter host names.',
  },
  E2D_AUTH_UNFINISHED: {
    exit: 1,
    sentence: "A change to etcd's authentication settings was interrupted.",
    remedy: 'Run the command again to resume.',
  },
  E2D_AUTH_UNSAFE: {
    exit: 1,
    sentence:
      'etcd authentication was not enabled, because it would lock out e2d or restrict no one.',
    remedy: 'Fix the listed problems and run the command again. See docs/security/users.md.',
  },
  E2D_BAD_CERTIFICATE: {
    exit: 1,
    sentence: 'A certificate file contains an unreadable certificate, or too many certificates.',
    remedy: 'Use a PEM file with only the X.509 certificates that are needed.',
  },
  E2D_BAD_CONFIG: {
    exit: 2,
    sentence: 'A flag, environment variable or config file entry is invalid.',
    remedy: 'Fix the listed problems. Run "e2d run --help" to list the options.',
  },
  E2D_BAD_ETCD_ARGS: {
    exit: 2,
    sentence: 'The extra etcd arguments are malformed, or set a flag that e2d manages.',
    remedy: say`Correct ${option('etcd-extra-args')}.`,
  },
  E2D_BAD_USER: {
    exit: 2,
    sentence: 'The user name or key prefix is invalid.',
    remedy: 'Choose another name. The names root, backup and e2d are reserved.',
  },
  E2D_CHAIN_BROKEN: {
    exit: 1,
    sentence: 'The change log ends or has a gap before the requested restore point.',
    remedy: 'Restore to the last revision that the message names, or use a newer snapshot.',
  },
  E2D_CHAIN_FORKED: {
    exit: 1,
    sentence: 'The backup has two histories, usually because the cluster was reverted.',
    remedy: 'Compare the restore points that the message names, and restore one by its name.',
  },
  E2D_CHAIN_UNVERIFIED: {
    exit: 1,
    sentence: 'The last changes were stored before e2d had compared etcd with the backup.',
    remedy:
      'Restore the last verified point. If the cluster was not reverted, restore the unverified end.',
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
    sentence: say`A ${option('peer-discovery')} source failed to list the peers.`,
    remedy: 'Fix the cause that the message names. e2d retries automatically.',
  },
  E2D_DISK: {
    exit: 1,
    sentence: 'A disk is full, read-only or failing, or e2d lacks permission to use it.',
    remedy: 'Fix the disk, or give the user that runs e2d write access.',
  },
  E2D_DISK_FULL: {
    exit: 1,
    sentence: 'There is not enough disk space for the restore or restore test.',
    remedy: say`${{ action: 'enlarge-disk' }}, or delete old data that was moved aside.`,
  },
  E2D_SCRATCH_FULL: {
    exit: 1,
    sentence: "The operation does not fit in the backup chart's scratch space.",
    remedy: 'Raise the Helm value scratch.size.',
  },
  E2D_FAILED: {
    exit: 1,
    sentence: 'The node cannot continue.',
    remedy: 'Check the preceding log lines for the cause.',
  },
  E2D_FOREIGN_ETCD: {
    exit: 1,
    sentence: 'An etcd that does not belong to this node is using the data directory.',
    remedy: say`Stop that etcd${outsideHelm(', or start e2d with the same --name as that etcd')}.`,
  },
  E2D_GOSSIP_ADDR: {
    exit: 1,
    sentence: 'Cannot listen on the gossip address.',
    remedy: say`Stop the process that uses the port${outsideHelm(", or change the port in --gossip-addr and in the other nodes' --bootstrap-addrs")}.`,
  },
  E2D_GOSSIP_KEY: {
    exit: 1,
    sentence:
      'The gossip key file is unreadable, is accessible to other users, or has no valid key.',
    remedy: 'Run "e2d gossip-key generate" to create one, and keep its mode at 0600.',
  },
  E2D_HTTP_ADDR: {
    exit: 1,
    sentence: 'Cannot listen on the address for metrics and health checks.',
    remedy: say`Set ${option('http-addr')} to a local address with a free port.`,
  },
  E2D_IDENTITY_CHANGED: {
    exit: 1,
    sentence:
      'The data directory belongs to a node with a different name, address or cluster size.',
    remedy: 'Start the node with its previous options, or give a new node its own data directory.',
  },
  E2D_IDENTITY_UNREADABLE: {
    exit: 1,
    sentence: "The node's identity file cannot be read.",
    remedy: 'Confirm which node this is, then restore the file or move it aside.',
  },
  E2D_INTERRUPTED: {
    exit: 130,
    sentence: 'A signal interrupted the command.',
    remedy: 'Run the command again.',
  },
  E2D_OTHER_CLUSTER: {
    exit: 2,
    sentence: 'The backup is of another cluster, or the cluster was restored or replaced since.',
    remedy: 'Check --etcd-endpoints and the backup store URL, or choose the backup with --lineage.',
  },
  E2D_ACTION_UNKNOWN: {
    exit: 2,
    sentence: 'The backup has no action with that ID, or no selected change in that period.',
    remedy: 'Run "e2d undo" to list the recent actions.',
  },
  E2D_KEY_EXISTS: {
    exit: 1,
    sentence: 'The key to restore already exists in the cluster.',
    remedy: 'To replace its value, use "e2d snapshot restore-keys" with --overwrite.',
  },
  E2D_KEY_TERMINATING: {
    exit: 1,
    sentence: 'The Kubernetes object was already marked for deletion at that point in time.',
    remedy: 'Omit --at to restore the last version from before the deletion began.',
  },
  E2D_KEYS_INCOMPLETE: {
    exit: 1,
    sentence: 'Some of the selected keys were not restored.',
    remedy: 'Resolve the problems that the command listed, and run it again with the same --at.',
  },
  E2D_DELETION_UNKNOWN: {
    exit: 1,
    sentence: 'The backup does not show when the selected keys began to be deleted.',
    remedy:
      'Find a point in time before the deletion with "e2d snapshot log", and pass it with --at.',
  },
  E2D_KEY_UNKNOWN: {
    exit: 1,
    sentence: 'The key did not exist at the requested point in time.',
    remedy: 'Run "e2d snapshot log" to see its changes, then choose another point with --at.',
  },
  E2D_OBJECT_NAME: {
    exit: 2,
    sentence: 'The name matches no Kubernetes object in the backup, or more than one.',
    remedy: 'Pass one of the listed candidates.',
  },
  E2D_KUBERNETES_SERVICE: {
    exit: 1,
    sentence:
      'The Kubernetes service has a selector, belongs to another cluster, or is in a namespace ' +
      'that does not exist.',
    remedy:
      say`Set ${option('k8s-endpoints')} to a dedicated service without a selector, in an ` +
      'existing namespace. e2d creates the service if it is missing.',
  },
  E2D_LAST_MEMBER: {
    exit: 1,
    sentence: 'The only member of a cluster cannot leave.',
    remedy: say`Run "${{ action: 'resize-command', size: 3 }}" to add members first.`,
  },
  E2D_LOG_DAMAGED: {
    exit: 2,
    sentence: 'A line in the event log is damaged.',
    remedy: 'Copy the file from the node again, or omit that segment.',
  },
  E2D_LOG_FOREIGN: {
    exit: 2,
    sentence: 'The file is not an e2d event log.',
    remedy: "Pass a node's <state-dir>/events directory, or files from it.",
  },
  E2D_LOG_UNREADABLE: {
    exit: 2,
    sentence: 'The event log cannot be read.',
    remedy: "Pass a node's <state-dir>/events directory or its files, and check their permissions.",
  },
  E2D_LOG_VERSION: {
    exit: 2,
    sentence: 'This version of e2d does not support the format of the event log.',
    remedy: 'Use the version of e2d that recorded it.',
  },
  E2D_MARK_DAMAGED: {
    exit: 1,
    sentence: "The machine's marker file is damaged, and the data directory has no data.",
    remedy:
      'Bring the data back. If this node never had data, delete the file that the message names.',
  },
  E2D_MOVE_ASIDE: {
    exit: 1,
    sentence: 'Old data could not be moved aside.',
    remedy: 'Make sure that it is on the same file system as the data directory.',
  },
  E2D_NOT_AVAILABLE: {
    exit: 1,
    sentence: 'This version of e2d does not support the operation.',
    remedy: 'Use a later version of e2d.',
  },
  E2D_NOT_CONFIRMED: {
    exit: 2,
    sentence: 'The operation was not confirmed, so nothing was changed.',
    remedy: 'Run the command again and confirm, or pass --yes.',
  },
  E2D_NOT_READY: {
    exit: 1,
    sentence: 'A file, host name or address in the configuration is not available yet.',
    remedy: 'Correct the option, or provide the missing file or address. "e2d run" waits for it.',
  },
  E2D_NOT_RUNNING: {
    exit: 1,
    sentence: 'No e2d is running with this state directory.',
    remedy:
      say`Start it with ${{ action: 'how-to-start' }}.` +
      say`${outsideHelm(' If it is running, pass the --config or --data-dir that it uses, and check its log for what it is waiting for.')}`,
  },
  E2D_NO_ENDPOINTS: {
    exit: 1,
    sentence: 'No member is known to be serving clients.',
    remedy: 'Run "e2d status" to see what the cluster is waiting for.',
  },
  E2D_NO_LINEAGE: {
    exit: 1,
    sentence: 'The cluster has no e2d cluster record, so its lineage is unknown.',
    remedy: 'Use --output to save a plain file, or run the cluster with e2d.',
  },
  E2D_NO_PICTURE: {
    exit: 1,
    sentence: 'This e2d installation lacks the image of a chart.',
    remedy: 'Reinstall e2d, or use --format mermaid, which needs no image.',
  },
  E2D_NO_STORE: {
    exit: 1,
    sentence: 'The node has no backup store configured.',
    remedy: say`${setOptions(option('snapshot-backup-url'), { verb: 'start' })}.`,
  },
  E2D_NO_SUCH_ENTRY: {
    exit: 2,
    sentence: 'The event logs do not contain the requested entry or time.',
    remedy: 'Run "e2d replay --states FILE..." to list the state transitions.',
  },
  E2D_NO_TERMINAL: {
    exit: 2,
    sentence: 'An interactive command was started without a terminal.',
    remedy: 'Run it in a terminal, or use its non-interactive flag.',
  },
  E2D_OUTPUT_FILE: {
    exit: 1,
    sentence: 'The output file cannot be written.',
    remedy: 'Choose a file in a directory that this user can write to.',
  },
  E2D_PAGE_SERVER: {
    exit: 1,
    sentence: 'The web page cannot be served on this machine.',
    remedy: 'Omit --port to use any free port.',
  },
  ...pkiCodes,
  E2D_PLAYGROUND_FOLDER: {
    exit: 1,
    sentence: 'The path of the temporary directory is too long for Unix sockets.',
    remedy: 'Set TMPDIR to a shorter path.',
  },
  E2D_PORT_TAKEN: {
    exit: 1,
    sentence: 'Another process is using the port for the web page.',
    remedy: 'Set --port to a free port, or omit it.',
  },
  E2D_REFUSED: {
    exit: 1,
    sentence: "The node's configuration conflicts with the cluster.",
    remedy:
      'Start the node with the options that the cluster expects, or point it at another cluster.',
  },
  E2D_REPLACEMENT_REFUSED: {
    exit: 1,
    sentence: 'Replacing the inconsistent member now would put the other members at risk.',
    remedy: 'Fix the reported problem and run the command again.',
  },
  E2D_RESTORE_COPY_GONE: {
    exit: 1,
    sentence: "A recovery ended, because the copy of the node's data that it needs is gone.",
    remedy: 'Run "e2d status", which names the next step.',
  },
  E2D_RESTORE_FAILED: {
    exit: 1,
    sentence: say`A snapshot could not be restored or verified on this ${machine}. It may still be intact.`,
    remedy: say`Fix the cause on this ${machine} and try again.`,
  },
  E2D_RESTORE_REFUSED: {
    exit: 1,
    sentence: 'The restore is not possible in the current state of the node or cluster.',
    remedy: 'Nothing was changed. Run "e2d status" for details.',
  },
  E2D_RESTORE_SOURCE: {
    exit: 1,
    sentence: say`The source of ${option('restore-from')} cannot be restored.`,
    remedy: 'Fix the reported problem. The node waits, and keeps trying.',
  },
  E2D_RESTORE_UNFINISHED: {
    exit: 1,
    sentence: 'The command stopped waiting before the restore finished.',
    remedy: 'The restore continues. Run "e2d status" or "e2d inspect" to follow it.',
  },
  E2D_ROTATION_OBSTRUCTED: {
    exit: 1,
    sentence: 'A file on this node could not be updated for the CA rotation.',
    remedy: 'Fix the reported problem. The node then continues automatically.',
  },
  E2D_ROTATION_REFUSED: {
    exit: 1,
    sentence: 'The CA rotation was refused because a precondition is not met.',
    remedy: 'Fix the reported problem and run the command again. See docs/security/ca-rotation.md.',
  },
  E2D_SETTINGS_REFUSED: {
    exit: 1,
    sentence: "etcd does not start with the cluster's desired settings.",
    remedy: say`${runOn('that node', 'status')} for details, then correct them with "e2d cluster set".`,
  },
  ...snapshotCodes,
  E2D_STATE_DIR: {
    exit: 1,
    sentence: 'The state directory, or a file in it, belongs to another user.',
    remedy: say`Use a ${option('state-dir')} that belongs only to the user that runs e2d.`,
  },
  ...storeCodes,
  ...clusterRequestCodes,
  ...tlsCodes,
  E2D_UNKNOWN_COMMAND: {
    exit: 2,
    sentence: 'The command does not exist.',
    remedy: 'Run "e2d help" to list the commands.',
  },
  E2D_UNKNOWN_MEMBER: {
    exit: 2,
    sentence: 'The cluster has no member with that name.',
    remedy: 'Run "e2d status" to list the members.',
  },
  E2D_UNKNOWN_WORD: {
    exit: 2,
    sentence: 'The term to explain is unknown or ambiguous.',
    remedy: 'Run "e2d explain" to list all terms.',
  },
  E2D_UPGRADE_REFUSED: {
    exit: 1,
    sentence: 'There is no supported path from the running etcd version to the requested one.',
    remedy: 'Choose a version that the message allows. See docs/operations/upgrade-etcd.md.',
  },
  E2D_USER_EXISTS: {
    exit: 1,
    sentence: 'A user or role with that name already exists.',
    remedy: 'Nothing was changed. Inspect it with etcdctl.',
  },
  E2D_VALUE_UNREADABLE: {
    exit: 1,
    sentence: 'The value is not a Kubernetes object, or the API server encrypted it.',
    remedy: 'Run the command without --yaml.',
  },
  E2D_WRONG_LINEAGE: {
    exit: 1,
    sentence: "The cluster's lineage is not the one that was to be written.",
    remedy:
      'Nothing was written. Run "e2d status" and "e2d snapshot list" to compare the lineages.',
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
