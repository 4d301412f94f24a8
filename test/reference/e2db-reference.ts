import ts from 'typescript';
import { readProjectFile } from '../architecture/project-files.ts';

export const referenceFile = 'docs/e2db/reference.md';

const directory = 'src/e2db/';

/** The chapters, each with the files whose exports it has, in the order of `index.ts`. */
const chapters = {
  'The database': ['database', 'login', 'sequence', 'lock', 'lease', 'secrets', 'go-cluster'],
  'Tables and columns': ['table', 'columns'],
  'Rows and queries': ['table-handle', 'query', 'filter', 'changes'],
  Errors: ['errors'],
} as const;

/** Returns the page: every export with its comment and its type. */
export function referenceText(): string {
  const exported = exportsOf(readProjectFile(`${directory}index.ts`));
  const parts = Object.entries(chapters).map(([title, files]) => {
    const entries = files.flatMap((file) => entriesOf(file, exported.get(file) ?? []));
    return `## ${title}\n\n${entries.join('\n\n')}`;
  });
  const coveredFiles = new Set<string>(Object.values(chapters).flat());
  const missing = [...exported.keys()].filter((file) => !coveredFiles.has(file));
  if (missing.length > 0) throw new Error(`no chapter has ${missing.join(', ')}`);
  return `${introduction}\n\n${parts.join('\n\n')}\n`;
}

const introduction = `# e2db API reference

<!-- Generated from the code by "npm run reference". Do not edit. -->

This page lists everything that \`e2d/e2db\` exports. For examples, see [the tutorial](tutorial.md).`;

/** The names that an index takes from each file. */
function exportsOf(index: string): ReadonlyMap<string, readonly string[]> {
  const source = ts.createSourceFile('index.ts', index, ts.ScriptTarget.ES2025, true);
  const found = new Map<string, readonly string[]>();
  for (const statement of source.statements) {
    if (!ts.isExportDeclaration(statement) || !statement.moduleSpecifier) continue;
    const file = statement.moduleSpecifier.getText().replace(/^'.\/|\.ts'$/g, '');
    const clause = statement.exportClause;
    const names = clause && ts.isNamedExports(clause) ? clause.elements : [];
    found.set(file, [...(found.get(file) ?? []), ...names.map(({ name }) => name.text)]);
  }
  return found;
}

function entriesOf(file: string, names: readonly string[]): readonly string[] {
  const path = `${directory}${file}.ts`;
  const { outputText, diagnostics = [] } = ts.transpileDeclaration(readProjectFile(path), {
    fileName: path,
    reportDiagnostics: true,
    compilerOptions: { target: ts.ScriptTarget.ES2025, strict: true },
  });
  const [problem] = diagnostics.map(({ messageText }) => messageText);
  if (problem !== undefined) {
    throw new Error(`${path}: ${ts.flattenDiagnosticMessageText(problem, ' ')}`);
  }
  const source = ts.createSourceFile('types.d.ts', outputText, ts.ScriptTarget.ES2025, true);
  const declared = new Map(source.statements.flatMap((one) => namesOf(one).map((n) => [n, one])));
  return names.map((name) => {
    const statement = declared.get(name);
    if (statement === undefined) throw new Error(`${path} does not declare ${name}`);
    return entryOf(name, statement);
  });
}

function namesOf(statement: ts.Statement): readonly string[] {
  if (ts.isVariableStatement(statement)) {
    return statement.declarationList.declarations.map(({ name }) => name.getText());
  }
  const { name } = statement as ts.DeclarationStatement;
  return name === undefined ? [] : [name.getText()];
}

/** Members that only e2db itself uses. */
const internals =
  /^( *\/\*\*(?:(?!\*\/)[\s\S])*\*\/\n)? *(#private|(private )?constructor|static open|readonly (kind|traits|types|of)\b)[^;]*;\n/gm;

function entryOf(name: string, statement: ts.Statement): string {
  const comments = ts.getJSDocCommentsAndTags(statement).filter(ts.isJSDoc);
  const commentText = comments
    .map(({ comment }) => ts.getTextOfJSDocComment(comment) ?? '')
    .join('\n');
  const code = statement
    .getText()
    .replace(/^export /, '')
    .replace(/^declare /, '')
    .replace(internals, '')
    .replace(/^( {4})+/gm, (indent) => ' '.repeat(indent.length / 2));
  const text = commentText.replace(/\n(?!\n|- )/g, ' ').trim();
  return `### ${name}\n\n${text}\n\n\`\`\`ts\n${code}\n\`\`\``;
}
