// Sarama as an application that is configured for Kafka 0.10.1, and so sends version 0 of most APIs without asking.
// Arguments: a broker's address, and a topic with one partition. Prints its results as JSON.
package main

import (
	"encoding/json"
	"log"
	"os"
	"time"

	"github.com/IBM/sarama"
)

func main() {
	address, topic := os.Args[1], os.Args[2]
	config := sarama.NewConfig()
	config.Version = sarama.V0_10_1_0
	config.ApiVersionsRequest = false
	broker := sarama.NewBroker(address)
	check(broker.Open(config))
	results := map[string]any{}

	details := map[string]*sarama.TopicDetail{"by-sarama": {NumPartitions: 1, ReplicationFactor: 1}}
	created, err := broker.CreateTopics(&sarama.CreateTopicsRequest{TopicDetails: details, Timeout: time.Minute})
	check(err)
	results["created"] = created.TopicErrors["by-sarama"].Err
	deleted, err := broker.DeleteTopics(&sarama.DeleteTopicsRequest{Topics: []string{"by-sarama"}, Timeout: time.Minute})
	check(err)
	results["deleted"] = deleted.TopicErrorCodes["by-sarama"]

	for name, at := range map[string]int64{"oldest": sarama.OffsetOldest, "newest": sarama.OffsetNewest} {
		request := &sarama.OffsetRequest{}
		request.AddBlock(topic, 0, at, 1)
		offsets, err := broker.GetAvailableOffsets(request)
		check(err)
		results[name] = offsets.GetBlock(topic, 0).Offsets
	}

	fetch := &sarama.FetchRequest{Version: 3, MaxBytes: 1000}
	fetch.AddBlock(topic, 0, 0, 1000, -1)
	fetched, err := broker.Fetch(fetch)
	check(err)
	results["fetched"] = fetched.GetBlock(topic, 0).Err

	produce := &sarama.ProduceRequest{Version: 2, RequiredAcks: sarama.WaitForAll, Timeout: 1000}
	produce.AddMessage(topic, 0, &sarama.Message{Version: 1, Timestamp: time.Now(), Value: []byte("old")})
	produced, err := broker.Produce(produce)
	check(err)
	results["produced"] = produced.GetBlock(topic, 0).Err
	check(json.NewEncoder(os.Stdout).Encode(results))
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
