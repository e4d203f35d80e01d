// Makes every call of Sarama's admin client. See admin-clients.ts for arguments and output.
package main

import (
	"errors"
	"fmt"
	"log"
	"os"
	"reflect"
	"time"

	s "github.com/IBM/sarama"
)

var (
	admin  s.ClusterAdmin
	called = map[string]bool{}
)

// invoke calls a method by name, so that the record of called methods cannot be wrong.
func invoke[T any](method string, show func(T) any, args []any) string {
	called[method] = true
	var values []reflect.Value
	for _, arg := range args {
		values = append(values, reflect.ValueOf(arg))
	}
	results := reflect.ValueOf(admin).MethodByName(method).Call(values)
	if err, failed := results[len(results)-1].Interface().(error); failed {
		if code, ok := errors.AsType[s.KError](err); ok {
			return fmt.Sprintf("error %d", code)
		}
		return err.Error()
	}
	if show == nil {
		return "ok"
	}
	return fmt.Sprint(show(results[0].Interface().(T)))
}

func call[T any](method string, show func(T) any, args ...any) {
	fmt.Printf("%s: %s\n", method, invoke(method, show, args))
}

func do(method string, args ...any) { call[any](method, nil, args...) }

// await repeats a call until it gives the expected result, because metadata propagates late.
func await[T any](method, expected string, show func(T) any, args ...any) {
	for deadline := time.Now().Add(30 * time.Second); ; time.Sleep(50 * time.Millisecond) {
		seen := invoke(method, show, args)
		if seen == expected {
			fmt.Printf("%s: %s\n", method, seen)
			return
		}
		if time.Now().After(deadline) {
			log.Fatalf("%s: expected %s, got %s", method, expected, seen)
		}
	}
}

func count(collection any) any { return reflect.ValueOf(collection).Len() }

func topics(name string) {
	first := map[string][]int32{name: {0}}
	do("CreateTopic", name, &s.TopicDetail{NumPartitions: -1, ReplicationFactor: -1, ReplicaAssignment: map[int32][]int32{0: {1}}}, false)
	await("ListTopics", "1", func(r map[string]s.TopicDetail) any { return r[name].NumPartitions })
	do("CreatePartitions", name, int32(2), [][]int32{{1}}, false)
	await("DescribeTopics", "2", func(r []*s.TopicMetadata) any { return len(r[0].Partitions) }, []string{name})
	await("ListOffsets", "0 true", func(r map[string]map[int32]*s.OffsetResult) any {
		return fmt.Sprint(r[name][0].Offset, errors.Is(r[name][0].Err, s.ErrNoError))
	},
		map[string]map[int32]int64{name: {0: s.OffsetNewest}}, &s.ListOffsetsOptions{})
	do("DeleteRecords", name, map[int32]int64{0: 0})
	call("DescribeProducers", func(r map[string]map[int32]s.DescribeProducersResponsePartition) any {
		return int(r[name][0].ErrorCode)
	}, first)
	do("AlterPartitionReassignments", name, [][]int32{{1}, {1}})
	call("ListPartitionReassignments", count, name, []int32{0})
	call("ElectLeaders", func(r map[string]map[int32]*s.PartitionResult) any { return int(r[name][0].ErrorCode) }, s.PreferredElection, first)
}

func configs(name string) {
	value := "7000000"
	do("AlterConfig", s.TopicResource, name, map[string]*string{"retention.ms": &value}, false)
	do("IncrementalAlterConfig", s.TopicResource, name, map[string]s.IncrementalAlterConfigsEntry{"segment.ms": {Value: &value}}, false)
	await("DescribeConfig", value, func(r []s.ConfigEntry) any { return r[0].Value },
		s.ConfigResource{Type: s.TopicResource, Name: name, ConfigNames: []string{"retention.ms"}})
	await("DescribeConfigs", value, func(r []*s.ConfigResourceResult) any { return r[0].Configs[0].Value },
		[]*s.ConfigResource{{Type: s.TopicResource, Name: name, ConfigNames: []string{"segment.ms"}}}, s.DescribeConfigsOptions{})
	do("AlterClientQuotas", []s.QuotaEntityComponent{{EntityType: s.QuotaEntityUser, MatchType: s.QuotaMatchExact, Name: name}},
		s.ClientQuotasOp{Key: "producer_byte_rate", Value: 1e6}, false)
	await("DescribeClientQuotas", "1", count, []s.QuotaFilterComponent{{EntityType: s.QuotaEntityUser, MatchType: s.QuotaMatchExact, Match: name}}, true)
}

func security(name string) {
	resource := s.Resource{ResourceType: s.AclResourceTopic, ResourceName: name, ResourcePatternType: s.AclPatternLiteral}
	acl := s.Acl{Principal: "User:reader", Host: "*", Operation: s.AclOperationRead, PermissionType: s.AclPermissionAllow}
	do("CreateACL", resource, acl)
	acl.Operation = s.AclOperationWrite
	do("CreateACLs", []*s.ResourceAcls{{Resource: resource, Acls: []*s.Acl{&acl}}})
	filter := s.AclFilter{ResourceType: s.AclResourceTopic, ResourceName: &name, ResourcePatternTypeFilter: s.AclPatternAny,
		Operation: s.AclOperationAny, PermissionType: s.AclPermissionAny}
	await("ListAcls", "1", count, filter)
	call("DeleteACL", count, filter, false)
	code := func(r []*s.AlterUserScramCredentialsResult) any { return int(r[0].ErrorCode) }
	call("UpsertUserScramCredentials", code, []s.AlterUserScramCredentialsUpsert{
		{Name: name, Mechanism: s.SCRAM_MECHANISM_SHA_512, Iterations: 4096, Salt: []byte("salt"), Password: []byte("password")}})
	await("DescribeUserScramCredentials", "1", func(r []*s.DescribeUserScramCredentialsResult) any { return len(r[0].CredentialInfos) }, []string{name})
	call("DeleteUserScramCredentials", code, []s.AlterUserScramCredentialsDelete{{Name: name, Mechanism: s.SCRAM_MECHANISM_SHA_512}})
	call("AlterUserScramCredentials", count, []s.AlterUserScramCredentialsUpsert{}, []s.AlterUserScramCredentialsDelete{{Name: name, Mechanism: s.SCRAM_MECHANISM_SHA_256}})
}

func groups(name string) {
	first := map[string][]int32{name: {0}}
	await("Coordinator", "1", func(r *s.Broker) any { return r.ID() }, name)
	await("AlterConsumerGroupOffsets", "0", func(r *s.OffsetCommitResponse) any { return int(r.Errors[name][1]) },
		name, map[string]map[int32]s.OffsetAndMetadata{name: {0: {Offset: 5}, 1: {Offset: 6}}}, &s.AlterConsumerGroupOffsetsOptions{})
	call("ListConsumerGroupOffsets", func(r *s.OffsetFetchResponse) any { return r.GetBlock(name, 0).Offset }, name, first)
	call("ListConsumerGroupOffsetsBatch", func(r map[string]*s.OffsetFetchResponseGroup) any { return r[name].Blocks[name][0].Offset },
		map[string]map[string][]int32{name: first})
	await("ListConsumerGroups", "true", func(r map[string]string) any { _, listed := r[name]; return listed })
	call("DescribeConsumerGroups", func(r []*s.GroupDescription) any { return r[0].State }, []string{name})
	call("RemoveMemberFromConsumerGroup", func(r *s.LeaveGroupResponse) any { return int(r.Members[0].Err) }, name, []string{"absent"})
	do("DeleteConsumerGroupOffset", name, name, int32(0))
	do("DeleteConsumerGroup", name)
}

func cluster(name string) {
	do("DescribeCluster")
	do("Controller")
	call("DescribeLogDirs", func(r map[int32][]s.DescribeLogDirsResponseDirMetadata) any { return len(r[1]) }, []int32{1})
	call("UpdateFeatures", count, []s.FeatureUpdate{{Feature: "unknown.version", MaxVersionLevel: 1}})
	await("DescribeTransactions", "105", func(r map[string]s.TransactionState) any { return int(r[name].ErrorCode) }, []string{name})
	await("ListTransactions", "0", count, []string{"Ongoing"}, []int64{}, int64(-1))
}

func main() {
	config := s.NewConfig()
	config.Version = s.MaxVersion
	var err error
	if admin, err = s.NewClusterAdmin(os.Args[1:2], config); err != nil {
		log.Fatal(err)
	}
	for _, calls := range []func(string){topics, configs, security, groups, cluster} {
		calls(os.Args[2])
	}
	do("DeleteTopic", os.Args[2])
	do("Close")
	for method := range reflect.TypeOf(admin).Methods() {
		if !called[method.Name] {
			log.Fatalf("not called: %s", method.Name)
		}
	}
}
