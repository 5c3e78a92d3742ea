package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"

	"go.etcd.io/etcd/api/v3/mvccpb"
)

// httpClient keeps a connection for each client, and accepts gzip as Prometheus does.
var httpClient = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 100}}

type jsonKeyValue struct {
	Key, Value  []byte
	ModRevision int64 `json:"mod_revision,string"`
}

// jsonResponse has the fields of all responses that the features read.
type jsonResponse struct {
	Header struct {
		Revision int64 `json:",string"`
	}
	Kvs    []jsonKeyValue
	Result struct{ Events []struct{ Kv jsonKeyValue } }
}

// keyValues returns the keys of a range, or of a watch's events.
func (r jsonResponse) keyValues() (found []*mvccpb.KeyValue) {
	for _, event := range r.Result.Events {
		r.Kvs = append(r.Kvs, event.Kv)
	}
	for _, each := range r.Kvs {
		found = append(found, &mvccpb.KeyValue{Key: each.Key, Value: each.Value, ModRevision: each.ModRevision})
	}
	return found
}

func (f *featureSession) jsonGets() (featureLoad, error) {
	return repeating(func(call featureCall) error {
		pod := f.anyPod(call.Rand)
		return f.jsonRead([]*entry{pod}, map[string][]byte{"key": []byte(pod.key)})
	})
}

func (f *featureSession) jsonLists() (featureLoad, error) {
	return repeating(func(call featureCall) error {
		pods := f.anyRange(call.Rand, f.Size)
		return f.jsonRead(pods, map[string][]byte{"key": []byte(pods[0].key), "range_end": []byte(rangeEnd(pods))})
	})
}

func (f *featureSession) jsonPuts() (featureLoad, error) {
	return repeating(func(call featureCall) error { return f.jsonPut(f.anyPod(call.Rand), f.podValue(call.Rand)) })
}

func (f *featureSession) largeJSONPuts() (featureLoad, error) {
	entries := f.scratchEntries(largeValues)
	return repeating(func(call featureCall) error {
		return f.jsonPut(entries[call.IntN(len(entries))], f.drawValue(call.Uint64, f.Size))
	})
}

func (f *featureSession) jsonEvents() (featureLoad, error) {
	return f.watchedPuts(func(_ int, key string) (eventSource, error) {
		body, err := f.send(http.MethodPost, "/v3/watch", map[string]any{"create_request": map[string][]byte{"key": []byte(key)}})
		if err != nil {
			return nil, err
		}
		responses := json.NewDecoder(body)
		return func() ([]*mvccpb.KeyValue, error) {
			var response jsonResponse
			err := responses.Decode(&response)
			return response.keyValues(), err
		}, nil
	})
}

// pages fetches an HTTP endpoint whose body must contain a text.
func pages(path, text string) func(*featureSession) (featureLoad, error) {
	return func(f *featureSession) (featureLoad, error) {
		return repeating(func(featureCall) error {
			page, err := f.fetch(http.MethodGet, path, nil)
			if err == nil && !bytes.Contains(page, []byte(text)) {
				return fmt.Errorf("%s lacks %q", path, text)
			}
			return err
		})
	}
}

func (f *featureSession) jsonRead(expected []*entry, request any) error {
	response, err := f.post("/v3/kv/range", request)
	if err != nil {
		return err
	}
	return checkEntries(response.keyValues(), expected)
}

func (f *featureSession) jsonPut(written *entry, value string) error {
	response, err := f.post("/v3/kv/put", map[string][]byte{"key": []byte(written.key), "value": []byte(value)})
	if err != nil {
		return err
	}
	f.record(written, value, response.Header.Revision)
	return expect("whether the put has a revision", response.Header.Revision > 0, true)
}

func (f *featureSession) post(path string, request any) (response jsonResponse, _ error) {
	text, err := f.fetch(http.MethodPost, path, request)
	if err == nil {
		err = json.Unmarshal(text, &response)
	}
	return response, err
}

func (f *featureSession) fetch(method, path string, request any) ([]byte, error) {
	body, err := f.send(method, path, request)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	return io.ReadAll(body)
}

// send returns the body of a successful response. Closing the feature closes the body too.
func (f *featureSession) send(method, path string, message any) (_ io.ReadCloser, err error) {
	var text []byte
	if message != nil {
		if text, err = json.Marshal(message); err != nil {
			return nil, err
		}
	}
	request, err := http.NewRequestWithContext(f.ctx, method, f.Endpoint+path, bytes.NewReader(text))
	if err != nil {
		return nil, err
	}
	response, err := httpClient.Do(request)
	if err != nil {
		return nil, err
	}
	return response.Body, expect("the status of "+path, response.StatusCode, http.StatusOK)
}
