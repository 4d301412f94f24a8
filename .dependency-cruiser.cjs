const { inlinedDependencies } = require('./package.json');

/** Imports point downwards only: cli -> node -> subjects -> adapters -> pure core. */
const adapters = ['gossip', 'etcd', 'control', 'journal', 'visualize', 'pki'];

/** One more adapter: the code that reads and writes the backup store. */
const backupStorage =
  'backup/(store|formats|catalogue|chain|taking)/|control-store/files/|shutdown/shutdown-log[.]ts$';

/** Each subject has its effects, observers and reports in one directory. `src/node` wires them. */
const subjects = [
  'adoption',
  'backup',
  'certificates',
  'control-store',
  'defrag',
  'disk',
  'k8s-endpoints',
  'member',
  'membership',
  'peers',
  'recovery',
  'rolling-restart',
  'shutdown',
  'tls-migration',
].join('|');

const leaves = 'errors/|clock/|files/|preflight/';

/** A workaround for gRPC that both the daemon and e2db need. */
const sharedWithDaemon = '^src/e2db/ip-server-name[.]ts$';

module.exports = {
  forbidden: [
    { name: 'no-circular', severity: 'error', from: {}, to: { circular: true } },
    {
      name: 'machines-are-pure',
      comment: 'machines/ imports xstate and itself: no I/O, clocks, randomness or loggers.',
      severity: 'error',
      from: { path: '^machines/' },
      to: { pathNot: '^machines/|(^|/)node_modules/xstate/' },
    },
    {
      name: 'gossip-knows-no-etcd',
      severity: 'error',
      from: { path: '^src/gossip/' },
      to: { path: '^(machines/|src/(?!(gossip|clock)/))' },
    },
    {
      name: 'adapters-do-not-import-one-another',
      comment: 'Adapters share only types from machines/ and the ports that they are given.',
      severity: 'error',
      from: { path: `^src/(${adapters.join('|')})/` },
      to: { path: `^src/(?!$1/|${leaves})`, pathNot: sharedWithDaemon },
    },
    {
      name: 'web-page-knows-only-the-event-log',
      severity: 'error',
      from: { path: '^src/inspect-page/' },
      to: { path: `^src/(?!inspect-page/|journal/|${leaves})` },
    },
    {
      name: 'backup-storage-is-an-adapter',
      severity: 'error',
      from: { path: `^src/(${backupStorage})` },
      to: { path: `^src/(?!${backupStorage}|${leaves})`, pathNot: sharedWithDaemon },
    },
    {
      name: 'subjects-are-used-only-from-above',
      severity: 'error',
      from: {
        path: '^src/',
        pathNot: `^src/(cli|node|simulation|playground|packaging|runtime|${subjects})/`,
      },
      to: { path: `^src/(runtime|${subjects})/`, pathNot: `^src/(${backupStorage})` },
    },
    {
      name: 'runtime-runs-no-code-of-a-subject',
      severity: 'error',
      from: { path: '^src/runtime/' },
      to: { path: `^src/(${subjects})/`, dependencyTypesNot: ['type-only'] },
    },
    {
      name: 'preflight-is-a-leaf',
      comment: 'Every operation uses it, so it must not depend on any of them.',
      severity: 'error',
      from: { path: '^src/preflight/' },
      to: { path: '^src/(?!preflight/|errors/)' },
    },
    {
      name: 'only-cli-and-node-compose',
      severity: 'error',
      from: { path: '^src/', pathNot: '^src/(cli|node|simulation|playground|packaging)/' },
      to: { path: '^src/(cli|node|simulation|playground)/' },
    },
    {
      name: 'node-does-not-know-its-users',
      comment: 'cli, simulation and playground run nodes; nodes know nothing of them.',
      severity: 'error',
      from: { path: '^src/(node|simulation|playground)/' },
      to: { path: '^src/(cli|playground|simulation)/', pathNot: '^src/$1/' },
    },
    {
      name: 'shadows-have-nothing-to-act-with',
      comment:
        'Neither the effects of a node that acts, nor its host, nor etcd as it would launch it.',
      severity: 'error',
      from: { path: '^src/node/shadow/' },
      to: {
        path: [
          '^src/(node/(actors|real-host|run)|etcd/(process/launch|client/connection))[.]ts$',
          '^src/.*/(effects|real-[a-z-]*host)[.]ts$',
        ],
        // A shadow has effects of its own, and takes part in gossip.
        pathNot: '^src/(node/shadow|peers)/effects[.]ts$',
        dependencyTypesNot: ['type-only'],
      },
    },
    {
      name: 'errors-clock-and-files-are-leaves',
      severity: 'error',
      from: { path: '^src/(errors|clock|files)/' },
      to: { path: '^(src/(?!$1/)|machines/)' },
    },
    {
      name: 'terminal-is-a-leaf',
      comment: 'What cli and playground draw with.',
      severity: 'error',
      from: { path: '^src/terminal/' },
      to: { path: '^(src/(?!terminal/|errors/)|machines/)' },
    },
    {
      name: 'stores-limit-their-calls-on-files',
      comment:
        'S19: a call to a hung network share would block a thread needed for the local disk.',
      severity: 'error',
      from: { path: '^src/backup/store/', pathNot: '/limited-files[.]ts$' },
      to: { path: '^(node:)?fs/promises$' },
    },
    {
      name: 'e2db-stands-alone',
      comment: 'Applications use it without the daemon.',
      severity: 'error',
      from: { path: '^src/e2db/' },
      to: {
        pathNot: '^src/e2db/|(^|/)node_modules/(etcd3|rxjs|@grpc)/',
        dependencyTypesNot: ['core'],
      },
    },
    {
      name: 'e2db-only-in-its-commands',
      severity: 'error',
      from: { pathNot: '^(src/(e2db|cli/db)|test|bench)/' },
      to: { path: '^src/e2db/', pathNot: sharedWithDaemon },
    },
    {
      name: 'cac-only-in-cli',
      severity: 'error',
      from: { pathNot: '^src/cli/' },
      to: { path: '^node_modules/cac/' },
    },
    {
      name: 'etcd3-only-in-etcd',
      severity: 'error',
      from: { pathNot: '^(src/(etcd|e2db)|test|bench)/' },
      to: { path: '^node_modules/etcd3/' },
    },
    {
      name: 'aws-only-in-stores-and-discovery',
      severity: 'error',
      from: { pathNot: '^(src/backup/store|src/discovery|test|bench)/' },
      to: { path: '^node_modules/@(aws-sdk|smithy)/' },
    },
    {
      name: 'azure-and-google-only-in-stores',
      severity: 'error',
      from: { pathNot: '^(src/backup/store|test|bench)/' },
      to: { path: '^node_modules/(@azure|google-auth-library)/' },
    },
    {
      name: 'x509-only-in-pki',
      severity: 'error',
      from: { pathNot: '^src/pki/' },
      to: { path: '^node_modules/(pkijs|asn1js)/' },
    },
    {
      name: 'pino-only-in-log',
      severity: 'error',
      from: { pathNot: '^(src/log|test|bench)/' },
      to: { path: '^node_modules/pino(-pretty)?/' },
    },
    {
      name: 'no-developer-tool-at-run-time',
      comment: 'List a package in inlinedDependencies, so that the SBOM and the audit cover it.',
      severity: 'error',
      from: { path: '^(src|machines)/', pathNot: '^src/visualize/(svg|files|write)\\.ts$' },
      to: {
        dependencyTypes: ['npm-dev'],
        pathNot: inlinedDependencies.map((name) => `^node_modules/${name}/`),
      },
    },
    {
      name: 'pictures-are-not-drawn-at-run-time',
      severity: 'error',
      from: { path: '^src/', pathNot: '^src/visualize/(files|write)\\.ts$' },
      to: { path: '^src/visualize/(svg|files|write)\\.ts$' },
    },
    {
      name: 'product-does-not-import-tests',
      severity: 'error',
      from: { path: '^(src|machines)/' },
      to: { path: '^(test|bench)/' },
    },
    { name: 'not-to-unresolvable', severity: 'error', from: {}, to: { couldNotResolve: true } },
  ],
  options: {
    doNotFollow: { path: 'node_modules' },
    // Packages may be a link to another checkout's: the rules go by their names here.
    preserveSymlinks: true,
    tsPreCompilationDeps: true,
    tsConfig: { fileName: 'tsconfig.json' },
    enhancedResolveOptions: {
      exportsFields: ['exports'],
      conditionNames: ['import', 'require', 'node', 'default', 'types'],
      extensions: ['.ts', '.js', '.json'],
    },
  },
};
