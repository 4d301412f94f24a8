import { join } from 'node:path';
import ts from 'typescript';

/** The declarations of what programs read. Update a path here when its file moves. */
const reports = {
  status: ['machines/status-report.ts', 'StatusReport'],
  inspect: ['machines/inspect-report.ts', 'InspectReport'],
  usage: ['src/cli/usage/sections.ts', 'UsageReport'],
} as const;
const e2dbEntry = 'src/e2db/index.ts';

/** These hold the inner state of the statechart, which may change in any release. */
const opaqueField = /^inspect\.state$|\.facts$/;

/**
 * Reads the public types of a source tree. They name the fields and values that only appear during
 * a failure, which the responses of a healthy node cannot show.
 */
export class DeclaredTypes {
  readonly #root: string;
  readonly #program: ts.Program;
  readonly #checker: ts.TypeChecker;

  /** `applications` are programs that import `e2d/e2db`. */
  constructor(root: string, applications: readonly string[] = []) {
    this.#root = root;
    const files = [...Object.values(reports).map(([file]) => file), e2dbEntry];
    this.#program = ts.createProgram([...files.map((file) => join(root, file)), ...applications], {
      target: ts.ScriptTarget.ES2025,
      module: ts.ModuleKind.NodeNext,
      lib: ['lib.es2025.d.ts'],
      types: ['node'],
      typeRoots: [join(root, 'node_modules/@types')],
      paths: { 'e2d/e2db': [join(root, e2dbEntry)] },
      strict: true,
      allowJs: true,
      checkJs: true,
      noEmit: true,
      allowImportingTsExtensions: true,
    });
    this.#checker = this.#program.getTypeChecker();
  }

  /** Maps the path of each JSON field to its types and quoted values, joined by `|`. */
  jsonFields(): Record<string, string> {
    const fields = new Map<string, Set<string>>();
    for (const [command, [file, name]] of Object.entries(reports)) {
      this.#visit(this.#checker.getDeclaredTypeOfSymbol(this.#exports(file).get(name)!), command, {
        fields,
        parents: [],
      });
    }
    return Object.fromEntries([...fields].map(([path, all]) => [path, [...all].sort().join('|')]));
  }

  /** Lists `value NAME` and `type NAME`, and each public member or string value of a type. */
  e2dbExports(): string[] {
    return [...this.#exports(e2dbEntry)].flatMap(([name, symbol]) => {
      const value = symbol.flags & ts.SymbolFlags.Value ? [`value ${name}`] : [];
      if (!(symbol.flags & ts.SymbolFlags.Type)) return value;
      const type = this.#checker.getDeclaredTypeOfSymbol(symbol);
      const members = (type.isUnion() ? type.types : [type]).flatMap((part) =>
        part.isStringLiteral()
          ? [`${name} '${part.value}'`]
          : publicProperties(part).map((property) => `${name}.${property.name}`),
      );
      return [...value, `type ${name}`, ...new Set(members)];
    });
  }

  typeErrors(application: string): string[] {
    return this.#program
      .getSemanticDiagnostics(this.#program.getSourceFile(application)!)
      .map(({ messageText }) => ts.flattenDiagnosticMessageText(messageText, '\n'));
  }

  #exports(file: string): Map<string, ts.Symbol> {
    const checker = this.#checker;
    const source = this.#program.getSourceFile(join(this.#root, file));
    if (source === undefined) throw new Error(`${file} has moved; update declared-types.ts`);
    return new Map(
      checker
        .getExportsOfModule(checker.getSymbolAtLocation(source)!)
        .map((symbol) => [
          symbol.name,
          symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol,
        ]),
    );
  }

  #visit(
    type: ts.Type,
    path: string,
    { fields, parents }: { fields: Map<string, Set<string>>; parents: readonly ts.Type[] },
  ): void {
    if (opaqueField.test(path) || parents.includes(type)) return;
    const checker = this.#checker;
    const kinds = fields.get(path) ?? new Set();
    fields.set(path, kinds);
    const inner = { fields, parents: [...parents, type] };
    for (const part of type.isUnion() ? type.types : [type]) {
      if (checker.isArrayLikeType(part) && part.flags & ts.TypeFlags.Object) {
        kinds.add('array');
        this.#visit(part.getNumberIndexType()!, `${path}[]`, inner);
      } else if (part.flags & (ts.TypeFlags.Object | ts.TypeFlags.Intersection)) {
        kinds.add('object');
        for (const property of part.getProperties()) {
          this.#visit(checker.getTypeOfSymbol(property), `${path}.${property.name}`, inner);
        }
      } else if (part.isStringLiteral()) kinds.add(`'${part.value}'`);
      else kinds.add(checker.typeToString(checker.getBaseTypeOfLiteralType(part)));
    }
  }
}

function publicProperties(type: ts.Type): ts.Symbol[] {
  if (!(type.flags & (ts.TypeFlags.Object | ts.TypeFlags.Intersection))) return [];
  return type.getProperties().filter(({ name, valueDeclaration }) => {
    const isInternal =
      valueDeclaration !== undefined &&
      (valueDeclaration.getSourceFile().isDeclarationFile ||
        ts.getJSDocTags(valueDeclaration).some(({ tagName }) => tagName.text === 'internal'));
    return /^[a-z]/i.test(name) && !isInternal;
  });
}
