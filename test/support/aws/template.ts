import { readFileSync } from 'node:fs';
import { parse, type Tags } from 'yaml';
import { z } from 'zod';
import { statementsSchema } from './policy.ts';

export const templatePath = 'docs/deploy/aws-cloudformation.yaml';

/** The stack that the tests pretend to create. */
export const stack = {
  name: 'etcd-prod',
  region: 'eu-west-1',
  account: '123456789012',
  bucket: 'etcd-prod-bucket',
  caPath: '/e2d/prod',
};

const references: Readonly<Record<string, string>> = {
  'AWS::Partition': 'aws',
  'AWS::Region': stack.region,
  'AWS::AccountId': stack.account,
  'AWS::StackName': stack.name,
  Bucket: stack.bucket,
  CaPath: stack.caPath,
  ClusterSize: '3',
  ClusterExists: 'false',
};

function substitute(text: string, more: Readonly<Record<string, string>> = {}): string {
  return text.replace(/\$\{(.+?)\}/g, (_, name: string) => {
    const value = more[name] ?? references[name];
    if (value === undefined) throw new Error(`the test stack has no value for ${name}`);
    return value;
  });
}

const subArguments = z.tuple([z.string(), z.record(z.string(), z.string())]);

/** CloudFormation's functions, for a stack that creates its own bucket. */
const customTags: Tags = [
  { tag: '!Ref', resolve: (name) => references[name] ?? name },
  { tag: '!GetAtt', resolve: (name) => name },
  { tag: '!Sub', resolve: (text) => substitute(text) },
  {
    tag: '!Sub',
    collection: 'seq',
    resolve: (list) => substitute(...subArguments.parse(list.toJSON())),
  },
  { tag: '!If', collection: 'seq', resolve: (list) => z.array(z.string()).parse(list.toJSON())[1] },
  { tag: '!Equals', collection: 'seq', resolve: () => true },
];

const withProperties = <Shape extends z.ZodRawShape>(shape: Shape) =>
  z.looseObject({ Properties: z.looseObject(shape) });

const hookSchema = z.object({
  LifecycleHookName: z.string(),
  LifecycleTransition: z.string(),
  HeartbeatTimeout: z.number(),
  DefaultResult: z.string(),
});

const resourcesSchema = z.object({
  Bucket: z.looseObject({}),
  Role: withProperties({
    Policies: z.tuple([z.object({ PolicyDocument: z.object({ Statement: statementsSchema }) })]),
  }),
  LaunchTemplate: withProperties({
    LaunchTemplateData: z.object({ UserData: z.object({ 'Fn::Base64': z.string() }) }),
  }),
  Group: withProperties({
    AutoScalingGroupName: z.string(),
    LifecycleHookSpecificationList: z.array(hookSchema),
    InstanceLifecyclePolicy: z
      .object({ RetentionTriggers: z.object({ TerminateHookAbandon: z.string() }) })
      .optional(),
  }),
});

/** Reads the published template, and returns what the stack's instances live with. */
export function readTemplate() {
  const { Resources } = parse(readFileSync(templatePath, 'utf8'), { customTags });
  const { Bucket, Role, LaunchTemplate, Group } = resourcesSchema.parse(Resources);
  return {
    bucket: Bucket,
    group: Group.Properties,
    statements: Role.Properties.Policies[0].PolicyDocument.Statement,
    userData: LaunchTemplate.Properties.LaunchTemplateData.UserData['Fn::Base64'],
  };
}
