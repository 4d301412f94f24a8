const { inlinedDependencies } = require('./package.json');

/** The folders of `src`, from top to bottom. Each imports only from those after it. */
const layers = ['packaging', 'cli', 'tools', 'node', 'cluster', 'adapters', 'base', 'e2db'];

const layerRules = layers.map((layer, index) => ({
  name: `${layer}-imports-only-from-below`,
  from: { path: `^src/${layer}/` },
  to: { path: `^src/(?!(${layers.slice(index).join('|')})/)` },
}));

/**
 * The subjects in `src/cluster`, from top to bottom. Each imports only from the rows after its own,
 * and that includes types.
 */
const subjectRows = [
  ['unmanaged-restore'],
  ['adoption', 'auto-scaling', 'backup-only', 'control-files', 'k8s-endpoints', 'usage'],
  ['recovery', 'restore-keys', 'rolling-restart'],
  ['restore'],
  ['defrag', 'local-member', 'peers', 'shutdown'],
  ['backup', 'membership'],
  ['tls-migration', 'users'],
  ['certificates', 'disk'],
  ['shared'],
];

const subjectRules = subjectRows.flatMap((row, index) =>
  row.map((subject) => ({
    name: `${subject}-imports-only-from-subjects-below`,
    from: { path: `^src/cluster/${subject}/` },
    to: {
      path: `^src/cluster/(?!(${[subject, ...subjectRows.slice(index + 1).flat()].join('|')})/)`,
    },
  })),
);

/** Folders that import less than their layer allows, and the rest of `src` that they may use. */
const narrowFolders = {
  'tools/inspect-page': ['node/event-log', 'base'],
  'tools/visualize': ['node/chart-model', 'base'],
  'tools/simulation': ['node', 'cluster', 'adapters', 'base'],
  'tools/playground': ['node', 'cluster', 'adapters', 'base'],
  'node/admin-api': ['base', 'e2db'],
  'node/chart-model': ['base'],
  'node/event-log': ['base'],
  'cluster/backup/change-log/segments': [
    'cluster/backup/formats',
    'adapters/object-stores',
    'base',
  ],
  'cluster/backup/formats': ['adapters/object-stores', 'base'],
  'adapters/etcd': ['base', 'e2db'],
  'adapters/gossip': ['base/clock'],
  'adapters/monitoring': ['base/clock', 'base/http'],
  'adapters/object-stores': ['base'],
  'adapters/x509': ['base', 'e2db'],
  base: [],
  'base/clock': [],
  'base/errors': [],
  'base/files': [],
  'base/http': [],
  'base/preflight': ['base/errors'],
  'base/terminal': ['base/errors'],
};

const narrowRules = Object.entries(narrowFolders).map(([folder, used]) => ({
  name: `${folder.replaceAll('/', '-')}-imports-little`,
  from: { path: `^src/${folder}/` },
  to: { path: `^src/(?!(${[folder, ...used].join('|')})/)` },
}));

/** Each of these libraries is used only in the folders that wrap it. */
const libraryHomes = {
  cac: ['cli'],
  echarts: ['tools/usage-page/page'],
  etcd3: ['adapters/etcd', 'e2db'],
  '@aws-sdk|@smithy': ['adapters/object-stores', 'adapters/discovery'],
  '@azure|google-auth-library': ['adapters/object-stores'],
  'pkijs|asn1js': ['adapters/x509'],
  'pino|pino-pretty': ['base/log'],
};

const libraryRules = Object.entries(libraryHomes).map(([library, homes]) => ({
  name: `${library}-only-in-${homes.join('-and-')}`,
  from: { path: `^src/(?!(${homes.join('|')})/)` },
  to: { path: `^node_modules/(${library})/` },
}));

const otherRules = [
  { name: 'no-circular', from: {}, to: { circular: true } },
  { name: 'not-to-unresolvable', from: {}, to: { couldNotResolve: true } },
  {
    name: 'every-file-is-in-a-layer',
    from: { path: `^src/(?!(${layers.join('|')})/)` },
    to: {},
  },
  {
    name: 'every-subject-has-a-row',
    comment: 'Add the subject to subjectRows, and to the diagram in CONTRIBUTING.md.',
    from: {},
    to: { path: `^src/cluster/(?!(${subjectRows.flat().join('|')})/)` },
  },
  {
    name: 'machines-are-pure',
    comment: 'machines/ imports xstate and itself: no I/O, clocks, randomness or loggers.',
    from: { path: '^machines/' },
    to: { pathNot: '^machines/|(^|/)node_modules/xstate/' },
  },
  {
    name: 'these-know-no-charts',
    from: { path: '^src/(adapters/gossip|base/(clock|files|terminal))/' },
    to: { path: '^machines/' },
  },
  {
    name: 'errors-know-only-the-words-of-advice',
    from: { path: '^src/base/errors/' },
    to: { path: '^machines/(?!advice/)' },
  },
  {
    name: 'the-driver-runs-no-code-of-a-subject',
    from: { path: '^src/node/driver/' },
    to: { path: '^src/cluster/(?!shared/)', dependencyTypesNot: ['type-only'] },
  },
  {
    name: 'shadows-have-nothing-to-act-with',
    comment: 'A shadow only gossips: it has no other effects or hosts, and cannot launch etcd.',
    from: { path: '^src/node/shadow/' },
    to: {
      path: [
        '^src/node/(actors|effects|real-host|run)[.]ts$',
        '^src/adapters/etcd/(process/launch|client/connection)[.]ts$',
        '^src/cluster/(?!peers/).*/(effects|real-[a-z-]*host)[.]ts$',
      ],
      dependencyTypesNot: ['type-only'],
    },
  },
  {
    name: 'stores-limit-their-calls-on-files',
    comment: 'S19: a call to a hung network share would block a thread needed for the local disk.',
    from: { path: '^src/adapters/object-stores/(?!limited-files[.]ts$)' },
    to: { path: '^(node:)?fs/promises$' },
  },
  {
    name: 'e2db-stands-alone',
    comment: 'Applications use it without the daemon.',
    from: { path: '^src/e2db/' },
    to: {
      pathNot: '^src/e2db/|(^|/)node_modules/(etcd3|rxjs|@grpc)/',
      dependencyTypesNot: ['core'],
    },
  },
  {
    name: 'e2db-tables-only-in-their-commands',
    comment: "The daemon shares only e2db's TLS setup.",
    from: { path: '^src/(?!(e2db|cli/db)/)' },
    to: { path: '^src/e2db/(?!(create-client|tls-options)[.]ts$)' },
  },
  {
    name: 'no-developer-tool-at-run-time',
    comment: 'List a package in inlinedDependencies, so that the SBOM and the audit cover it.',
    from: { path: '^(src|machines)/', pathNot: '^src/tools/visualize/(svg|files|write)\\.ts$' },
    to: {
      dependencyTypes: ['npm-dev'],
      pathNot: inlinedDependencies.map((name) => `^node_modules/${name}/`),
    },
  },
  {
    name: 'pictures-are-not-drawn-at-run-time',
    from: { path: '^src/', pathNot: '^src/tools/visualize/(files|write)\\.ts$' },
    to: { path: '^src/tools/visualize/(svg|files|write)\\.ts$' },
  },
  {
    name: 'product-does-not-import-tests',
    from: { path: '^(src|machines)/' },
    to: { path: '^(test|bench)/' },
  },
];

const rules = [...layerRules, ...subjectRules, ...narrowRules, ...libraryRules, ...otherRules];

module.exports = {
  forbidden: rules.map((rule) => ({ severity: 'error', ...rule })),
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
