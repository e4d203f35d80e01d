// Reads topics of one partition with the Go client that the argument names. See ../go-readers.ts.
package main

import (
	"context"
	"encoding/json"
	"log"
	"os"
	"strings"

	"github.com/IBM/sarama"
	"github.com/segmentio/kafka-go"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

type request struct {
	Bootstrap   string
	Auth        *struct{ User, Password string }
	Isolation   string
	LastOffsets map[string]int64
}

type record struct {
	Offset    int64        `json:"offset"`
	Timestamp int64        `json:"timestamp"`
	Key       *string      `json:"key"`
	Value     *string      `json:"value"`
	Headers   [][2]*string `json:"headers"`
}

// A reader starts at the log start offset, and returns a function that waits for the next records.
type reader func(from request, topic string) func() []record

var readers = map[string]reader{"franz-go": franzGo, "sarama": saramaConsumer, "kafka-go": kafkaGo}

func main() {
	var from request
	check(json.NewDecoder(os.Stdin).Decode(&from))
	records := map[string][]record{}
	for topic, last := range from.LastOffsets {
		log.Printf("reading %s", topic)
		next := readers[os.Args[1]](from, topic)
		read := next()
		for len(read) == 0 || read[len(read)-1].Offset < last {
			read = append(read, next()...)
		}
		records[topic] = read
	}
	check(json.NewEncoder(os.Stdout).Encode(records))
}

func franzGo(from request, topic string) func() []record {
	options := []kgo.Opt{kgo.SeedBrokers(from.brokers()...), kgo.ConsumeTopics(topic)}
	if from.isCommitted() {
		options = append(options, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	}
	if from.Auth != nil {
		options = append(options, kgo.SASL(plain.Auth{User: from.Auth.User, Pass: from.Auth.Password}.AsMechanism()))
	}
	client, err := kgo.NewClient(options...)
	check(err)
	return func() (records []record) {
		fetches := client.PollFetches(context.Background())
		check(fetches.Err())
		for _, message := range fetches.Records() {
			one := newRecord(message.Offset, message.Timestamp.UnixMilli(), message.Key, message.Value)
			for _, header := range message.Headers {
				one.addHeader(header.Key, header.Value)
			}
			records = append(records, one)
		}
		return records
	}
}

func saramaConsumer(from request, topic string) func() []record {
	config := sarama.NewConfig()
	config.Consumer.Return.Errors = true
	if from.isCommitted() {
		config.Consumer.IsolationLevel = sarama.ReadCommitted
	}
	consumer, err := sarama.NewConsumer(from.brokers(), config)
	check(err)
	partition, err := consumer.ConsumePartition(topic, 0, sarama.OffsetOldest)
	check(err)
	go func() { log.Fatal(<-partition.Errors()) }()
	return func() []record {
		message := <-partition.Messages()
		one := newRecord(message.Offset, message.Timestamp.UnixMilli(), message.Key, message.Value)
		for _, header := range message.Headers {
			one.addHeader(string(header.Key), header.Value)
		}
		return []record{one}
	}
}

func kafkaGo(from request, topic string) func() []record {
	config := kafka.ReaderConfig{Brokers: from.brokers(), Topic: topic, ErrorLogger: log.Default()}
	if from.isCommitted() {
		config.IsolationLevel = kafka.ReadCommitted
	}
	consumer := kafka.NewReader(config)
	return func() []record {
		message, err := consumer.ReadMessage(context.Background())
		check(err)
		one := newRecord(message.Offset, message.Time.UnixMilli(), message.Key, message.Value)
		for _, header := range message.Headers {
			one.addHeader(header.Key, header.Value)
		}
		return []record{one}
	}
}

func (from request) brokers() []string { return strings.Split(from.Bootstrap, ",") }

func (from request) isCommitted() bool { return from.Isolation == "read_committed" }

func newRecord(offset, timestamp int64, key, value []byte) record {
	return record{offset, timestamp, text(key), text(value), [][2]*string{}}
}

func (one *record) addHeader(name string, value []byte) {
	one.Headers = append(one.Headers, [2]*string{&name, text(value)})
}

func text(data []byte) *string {
	if data == nil {
		return nil
	}
	content := string(data)
	return &content
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
