# An etcd cluster in an Auto Scaling group, with TLS and encrypted backups. docs/operations/aws.md
# explains how to use it. The bucket and the CA outlive the stack.
AWSTemplateFormatVersion: "2010-09-09"
Description: An etcd cluster that e2d manages

Parameters:
  ImageId:
    Type: AWS::EC2::Image::Id
    Description: An image with e2d, its systemd unit, etcd, cloud-init and the AWS CLI
  InstanceType:
    Type: String
    Default: m7i.large
  ClusterSize:
    Type: Number
    Default: 3
    AllowedValues: [3, 5]
  ClusterExists:
    Type: String
    Default: "false"
    AllowedValues: ["false", "true"]
    Description: Set it to true once the cluster runs. New instances then never create an empty one.
  VpcId:
    Type: AWS::EC2::VPC::Id
  SubnetIds:
    Type: List<AWS::EC2::Subnet::Id>
    Description: One subnet in each of three zones. They must reach S3, SSM, EC2 and Auto Scaling.
  ClientCidr:
    Type: String
    Description: The network that may connect to etcd's client port, such as 10.0.0.0/16
    AllowedPattern: '(\d{1,3}\.){3}\d{1,3}/\d{1,2}'
  CaPath:
    Type: String
    Description: The path in Parameter Store that holds ca.crt and ca.key, such as /e2d/prod
    AllowedPattern: '(/[\w.-]+)+'
  ExistingBucket:
    Type: String
    Default: ""
    Description: The bucket of an earlier stack, to restore its cluster. If empty, one is created.
    AllowedPattern: '[a-z0-9.-]*'

Conditions:
  CreatesBucket: !Equals [!Ref ExistingBucket, ""]

Resources:
  Bucket:
    Type: AWS::S3::Bucket
    Condition: CreatesBucket
    DeletionPolicy: Retain
    UpdateReplacePolicy: Retain
    Properties:
      PublicAccessBlockConfiguration:
        BlockPublicAcls: true
        BlockPublicPolicy: true
        IgnorePublicAcls: true
        RestrictPublicBuckets: true
      # The role cannot delete versions, so whatever a node deletes can be recovered for a week.
      VersioningConfiguration:
        Status: Enabled
      LifecycleConfiguration:
        Rules:
          - Status: Enabled
            NoncurrentVersionExpiration:
              NoncurrentDays: 7
            ExpiredObjectDeleteMarker: true
            AbortIncompleteMultipartUpload:
              DaysAfterInitiation: 1

  Role:
    Type: AWS::IAM::Role
    Properties:
      AssumeRolePolicyDocument:
        Version: "2012-10-17"
        Statement:
          - Effect: Allow
            Principal:
              Service: ec2.amazonaws.com
            Action: sts:AssumeRole
      Policies:
        - PolicyName: e2d
          PolicyDocument:
            Version: "2012-10-17"
            Statement:
              - Sid: ReadCa
                Effect: Allow
                Action: ssm:GetParameter
                Resource:
                  - !Sub arn:${AWS::Partition}:ssm:${AWS::Region}:${AWS::AccountId}:parameter${CaPath}/ca.crt
                  - !Sub arn:${AWS::Partition}:ssm:${AWS::Region}:${AWS::AccountId}:parameter${CaPath}/ca.key
              # IAM cannot limit these actions to a resource.
              - Sid: FindInstances
                Effect: Allow
                Action:
                  - autoscaling:DescribeAutoScalingGroups
                  - autoscaling:DescribeAutoScalingInstances
                  - autoscaling:DescribeLifecycleHooks
                  - autoscaling:DescribeWarmPool
                  - ec2:DescribeInstances
                Resource: "*"
              - Sid: AnswerHooks
                Effect: Allow
                Action:
                  - autoscaling:CompleteLifecycleAction
                  - autoscaling:RecordLifecycleActionHeartbeat
                Resource: !Sub arn:${AWS::Partition}:autoscaling:${AWS::Region}:${AWS::AccountId}:autoScalingGroup:*:autoScalingGroupName/${AWS::StackName}
              - Sid: ListBackups
                Effect: Allow
                Action:
                  - s3:ListBucket
                  - s3:ListBucketVersions
                Resource: !Sub
                  - arn:${AWS::Partition}:s3:::${Name}
                  - Name: !If [CreatesBucket, !Ref Bucket, !Ref ExistingBucket]
                Condition:
                  StringLike:
                    s3:prefix: e2d/*
              # This action does not support the condition s3:prefix.
              - Sid: ListUploads
                Effect: Allow
                Action: s3:ListBucketMultipartUploads
                Resource: !Sub
                  - arn:${AWS::Partition}:s3:::${Name}
                  - Name: !If [CreatesBucket, !Ref Bucket, !Ref ExistingBucket]
              - Sid: KeepBackups
                Effect: Allow
                Action:
                  - s3:AbortMultipartUpload
                  - s3:DeleteObject
                  - s3:GetObject
                  - s3:GetObjectVersion
                  - s3:PutObject
                Resource: !Sub
                  - arn:${AWS::Partition}:s3:::${Name}/e2d/*
                  - Name: !If [CreatesBucket, !Ref Bucket, !Ref ExistingBucket]

  InstanceProfile:
    Type: AWS::IAM::InstanceProfile
    Properties:
      Roles: [!Ref Role]

  SecurityGroup:
    Type: AWS::EC2::SecurityGroup
    Properties:
      GroupDescription: etcd members
      VpcId: !Ref VpcId
      SecurityGroupIngress:
        - { IpProtocol: tcp, FromPort: 2379, ToPort: 2379, CidrIp: !Ref ClientCidr }

  EtcdBetweenMembers:
    Type: AWS::EC2::SecurityGroupIngress
    Properties:
      GroupId: !Ref SecurityGroup
      SourceSecurityGroupId: !Ref SecurityGroup
      IpProtocol: tcp
      FromPort: 2379
      ToPort: 2380

  GossipOverTcp:
    Type: AWS::EC2::SecurityGroupIngress
    Properties:
      GroupId: !Ref SecurityGroup
      SourceSecurityGroupId: !Ref SecurityGroup
      IpProtocol: tcp
      FromPort: 7980
      ToPort: 7980

  GossipOverUdp:
    Type: AWS::EC2::SecurityGroupIngress
    Properties:
      GroupId: !Ref SecurityGroup
      SourceSecurityGroupId: !Ref SecurityGroup
      IpProtocol: udp
      FromPort: 7980
      ToPort: 7980

  LaunchTemplate:
    Type: AWS::EC2::LaunchTemplate
    Properties:
      LaunchTemplateData:
        ImageId: !Ref ImageId
        InstanceType: !Ref InstanceType
        IamInstanceProfile:
          Arn: !GetAtt InstanceProfile.Arn
        SecurityGroupIds: [!Ref SecurityGroup]
        MetadataOptions:
          HttpTokens: required
        UserData:
          Fn::Base64: !Sub
            - |
              #!/bin/bash
              set -euo pipefail
              umask 077
              # cloud-init sets no HOME, and the single binary unpacks itself there.
              export HOME=/root
              install -d -m 0700 /var/lib/e2d /var/lib/e2d/pki
              cd /var/lib/e2d/pki
              for file in ca.crt ca.key; do
                aws ssm get-parameter --name "${CaPath}/$file" --region ${AWS::Region} \
                  --with-decryption --query Parameter.Value --output text > "$file"
              done
              e2d pki gencerts
              cat > /etc/e2d.yaml << 'END'
              data-dir: /var/lib/e2d/etcd
              etcd-cache-dir: /var/cache/e2d
              required-cluster-size: ${ClusterSize}
              cluster-exists: ${ClusterExists}
              peer-discovery: aws-autoscaling-group
              aws-lifecycle-hooks: true

              # Stored in the service's own directory, so that e2d can renew them.
              ca-cert: /var/lib/e2d/pki/ca.crt
              ca-key: /var/lib/e2d/pki/ca.key
              server-cert: /var/lib/e2d/pki/server.crt
              server-key: /var/lib/e2d/pki/server.key
              peer-cert: /var/lib/e2d/pki/peer.crt
              peer-key: /var/lib/e2d/pki/peer.key
              client-cert: /var/lib/e2d/pki/client.crt
              client-key: /var/lib/e2d/pki/client.key

              snapshot-backup-url: s3://${Name}/e2d
              s3-region: ${AWS::Region}
              snapshot-encryption: true

              # For Prometheus on this machine.
              http-addr: :7982
              END
              chown -R e2d:e2d /var/lib/e2d
              chown root:e2d /etc/e2d.yaml
              chmod 0640 /etc/e2d.yaml
              systemctl enable --now --no-block e2d
            - Name: !If [CreatesBucket, !Ref Bucket, !Ref ExistingBucket]

  Group:
    Type: AWS::AutoScaling::AutoScalingGroup
    # The members need each other until the last one has shut down.
    DependsOn: [EtcdBetweenMembers, GossipOverTcp, GossipOverUdp]
    Properties:
      # A fixed name lets the role refer to the group before it exists.
      AutoScalingGroupName: !Ref AWS::StackName
      LaunchTemplate:
        LaunchTemplateId: !Ref LaunchTemplate
        Version: !GetAtt LaunchTemplate.LatestVersionNumber
      VPCZoneIdentifier: !Ref SubnetIds
      MinSize: "0"
      MaxSize: "7"
      DesiredCapacity: !Ref ClusterSize
      # A load balancer's check fails on all members when quorum is lost, and would cost every disk.
      HealthCheckType: EC2
      # Launch one replacement first, so that a member hands over to a spare that is ready.
      InstanceMaintenancePolicy:
        MinHealthyPercentage: 100
        MaxHealthyPercentage: 110
      # With 30 minutes, heartbeats can hold an instance for the maximum of 48 hours.
      LifecycleHookSpecificationList:
        - LifecycleHookName: e2d-launch
          LifecycleTransition: autoscaling:EC2_INSTANCE_LAUNCHING
          HeartbeatTimeout: 1800
          # ABANDON would terminate a serving member that cannot reach the Auto Scaling API.
          DefaultResult: CONTINUE
        - LifecycleHookName: e2d-terminate
          LifecycleTransition: autoscaling:EC2_INSTANCE_TERMINATING
          HeartbeatTimeout: 1800
          DefaultResult: ABANDON
      # A timeout keeps an instance whose disk e2d still needs. You pay until you terminate it.
      InstanceLifecyclePolicy:
        RetentionTriggers:
          TerminateHookAbandon: retain

Outputs:
  GroupName:
    Value: !Ref Group
  BucketName:
    Description: Pass this as ExistingBucket to restore the cluster in a new stack.
    Value: !If [CreatesBucket, !Ref Bucket, !Ref ExistingBucket]
