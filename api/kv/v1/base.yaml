# The REST routes, which the proto files do not describe.
# `make generate` merges this file and them into openapi.yaml.
openapi: 3.1.0
info:
  title: ringkv
  version: v1
  description: |
    The HTTP API of a ringkv cluster. Every node serves every key.

    /v1/... is the REST API: the key is in the path, the value is the body, and the version
    is the ETag. The paths that start with /kv.v1. serve the same data over gRPC and Connect.

    If authentication is enabled, send a user name and password (Basic) or a token (Bearer).
security: [{}, {password: []}, {token: []}]
tags:
  - name: plain
    description: "The REST API."
  - name: kv.v1.KV
    description: "The Connect API (JSON over HTTP). The same paths serve gRPC."
  - name: kv.v1.Documents
    description: "JSON documents over Connect and gRPC."
  - name: kv.v1.Indexes
    description: "Search over Connect and gRPC."
paths:
  /v1/keys/{key}:
    parameters:
      - name: key
        in: path
        required: true
        description: "The key, percent-encoded. Slashes do not need encoding."
        schema: {type: string}
      - &database {name: db, in: query, schema: {type: integer, minimum: 0, maximum: 15, default: 0}, description: "The database number."}
    get: &getKey
      tags: [plain]
      operationId: getKey
      description: "Returns the value of a string key."
      parameters:
        - &consistency {name: consistency, in: query, schema: {enum: [any]}, description: "Allows any replica to serve the read, so the result may be stale."}
        - &ifMatch {name: If-Match, in: header, schema: {type: string}, description: "Requires the key to have one of these versions. * matches any version."}
        - &ifNoneMatch {name: If-None-Match, in: header, schema: {type: string}, description: "Returns 304 if the key has one of these versions. * matches any version."}
      responses:
        "200":
          description: The value.
          headers: &valueHeaders
            ETag: {schema: {type: string}, description: The version.}
            Ringkv-Expires: {schema: {type: string, format: date-time}, description: "When the key expires. Absent if it has no TTL."}
          content: {application/octet-stream: {}}
        "304": {description: "The key's version matches If-None-Match."}
        default: {$ref: "#/components/responses/failure"}
    put: &putKey
      tags: [plain]
      operationId: putKey
      description: "Sets the key to the request body."
      parameters:
        - {name: ttl, in: query, schema: {type: string}, description: "The time to live, in seconds or as a duration such as 1h30m. keep retains the current TTL.", examples: {minute: {value: 60s}}}
        - {name: If-Match, in: header, schema: {type: string}, description: "Requires the key to have one of these versions. * matches any version."}
        - &ifAbsent {name: If-None-Match, in: header, schema: {const: "*"}, description: "Requires that the key does not exist."}
        - &idempotencyKey {name: Idempotency-Key, in: header, schema: {type: string}, description: "Retries with the same idempotency key return the stored response and do not execute the write again.", example: '"8e03978e-40d5"'}
      requestBody: {required: true, content: {application/octet-stream: {}}}
      responses:
        "200": &written
          description: "The key was updated."
          headers: {ETag: {schema: {type: string}, description: The new version.}}
          content:
            application/json:
              schema:
                type: object
                properties:
                  version: {type: string, format: uint64}
                  etag: {type: string, description: "The version as an ETag, for use in If-Match."}
        "201":
          <<: *written
          description: "The key was created."
        default: {$ref: "#/components/responses/failure"}
    delete: &deleteKey
      tags: [plain]
      operationId: deleteKey
      description: "Deletes the key."
      parameters:
        - {name: If-Match, in: header, schema: {type: string}, description: "Requires the key to have one of these versions. * matches any version."}
        - {name: Idempotency-Key, in: header, schema: {type: string}, description: "Retries with the same idempotency key return the stored response and do not execute the write again.", example: '"8e03978e-40d5"'}
      responses:
        "200":
          description: "The key was deleted or did not exist."
          content: {application/json: {schema: {$ref: "#/components/schemas/kv.v1.DeleteResponse"}}}
        default: {$ref: "#/components/responses/failure"}
    post: &addToKey
      tags: [plain]
      operationId: addToKey
      description: "With add, increments a decimal integer. With ttl, sets the TTL of a key of any type."
      parameters:
        - {name: add, in: query, schema: {type: integer, format: int64}}
        - {name: ttl, in: query, schema: {type: string}, description: "The new time to live, in seconds or as a duration such as 1h30m. never removes the TTL. The value is unchanged."}
        - {name: Idempotency-Key, in: header, schema: {type: string}, description: "Retries with the same idempotency key return the stored response and do not execute the write again.", example: '"8e03978e-40d5"'}
      responses:
        "200":
          description: "The value after the increment."
          headers: {ETag: {schema: {type: string}, description: The new version.}}
          content:
            application/json:
              schema:
                type: object
                properties:
                  value: {type: string, format: int64}
                  version: {type: string, format: uint64}
                  etag: {type: string, description: "The version as an ETag, for use in If-Match."}
        "204": {description: "The TTL was set."}
        default: {$ref: "#/components/responses/failure"}
  /v1/elements/{key}:
    parameters:
      - name: key
        in: path
        required: true
        description: "The key, percent-encoded. Slashes do not need encoding."
        schema: {type: string}
      - *database
    get: &getElements
      tags: [plain]
      operationId: getElements
      description: "Returns one page of a hash, list, set, sorted set or stream, with up to 1,000 elements and about 1 MiB."
      parameters:
        - {name: name, in: query, schema: {type: array, items: {type: string}}, description: "Returns only these fields or members."}
        - {name: start, in: query, schema: {type: integer}, description: "For lists and sorted sets, the zero-based index of the first element. A negative index counts from the end."}
        - {name: limit, in: query, schema: {type: integer}, description: "The maximum number of elements to return. 0 returns a full page."}
        - {name: page, in: query, schema: {type: string}, description: "The page token from the previous response."}
        - {name: consistency, in: query, schema: {enum: [any]}, description: "Allows any replica to serve the read, so the result may be stale."}
      responses:
        "200":
          description: The elements.
          headers: {ETag: {schema: {type: string}, description: The version.}}
          content: {application/json: {schema: {$ref: "#/components/schemas/collection"}}}
        default: {$ref: "#/components/responses/failure"}
    put: &replaceElements
      tags: [plain]
      operationId: replaceElements
      description: "Replaces the key's value with these elements."
      parameters:
        - {name: ttl, in: query, schema: {type: string}, description: "The time to live, in seconds or as a duration such as 1h30m."}
        - {name: If-Match, in: header, schema: {type: string}, description: "Requires the key to have this version."}
        - {name: If-None-Match, in: header, schema: {const: "*"}, description: "Requires that the key does not exist."}
        - {name: Idempotency-Key, in: header, schema: {type: string}, description: "Retries with the same idempotency key return the stored response and do not execute the write again.", example: '"8e03978e-40d5"'}
      requestBody: &elements {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/collection"}}}}
      responses: &changed
        "200":
          description: "The collection was updated."
          headers: {ETag: {schema: {type: string}, description: The new version.}}
          content: {application/json: {schema: {$ref: "#/components/schemas/changedElements"}}}
        default: {$ref: "#/components/responses/failure"}
    post: &addElements
      tags: [plain]
      operationId: addElements
      description: "Adds elements to a collection. With name and either add or score, increments one element instead."
      parameters:
        - {name: before, in: query, schema: {type: integer}, description: "For lists, inserts before this zero-based index. A negative index counts from the end."}
        - {name: at, in: query, schema: {type: integer}, description: "For lists, overwrites the elements starting at this index."}
        - {name: name, in: query, schema: {type: string}, description: "The field or member to increment. The request must not have a body."}
        - {name: add, in: query, schema: {type: integer, format: int64}, description: "The amount to add to an integer in a hash."}
        - {name: score, in: query, schema: {type: number}, description: "The amount to add to the score of a sorted set member."}
        - {name: ttl, in: query, schema: {type: string}, description: "The time to live, in seconds or as a duration such as 1h30m."}
        - {name: If-Match, in: header, schema: {type: string}, description: "Requires the key to have this version."}
        - {name: If-None-Match, in: header, schema: {const: "*"}, description: "Requires that the key does not exist."}
        - {name: Idempotency-Key, in: header, schema: {type: string}, description: "Retries with the same idempotency key return the stored response and do not execute the write again.", example: '"8e03978e-40d5"'}
      requestBody: {content: {application/json: {schema: {$ref: "#/components/schemas/collection"}}}}
      responses: *changed
    delete: &deleteElements
      tags: [plain]
      operationId: deleteElements
      description: "Deletes elements by name or by index. Removing the last element deletes the key."
      parameters:
        - {name: name, in: query, schema: {type: array, items: {type: string}}, description: "The fields or members to delete."}
        - {name: start, in: query, schema: {type: integer}, description: "For lists and sorted sets, the zero-based index of the first element to delete. A negative index counts from the end."}
        - {name: count, in: query, schema: {type: integer}, description: "The number of elements to delete from start. Defaults to 1."}
        - {name: return, in: query, schema: {type: boolean}, description: "Returns the deleted elements."}
        - {name: If-Match, in: header, schema: {type: string}, description: "Requires the key to have this version."}
        - {name: Idempotency-Key, in: header, schema: {type: string}, description: "Retries with the same idempotency key return the stored response and do not execute the write again.", example: '"8e03978e-40d5"'}
      responses: *changed
  /v1/keys/:
    parameters: &odd
      - &oddKey {name: key, in: query, required: true, schema: {type: string}, description: "The key. Use this form for the empty key and for . and .., which cannot appear in a path."}
      - *database
    get: {<<: *getKey, operationId: getOddKey}
    put: {<<: *putKey, operationId: putOddKey}
    delete: {<<: *deleteKey, operationId: deleteOddKey}
    post: {<<: *addToKey, operationId: addToOddKey}
  /v1/elements/:
    parameters: *odd
    get: {<<: *getElements, operationId: getOddElements}
    put: {<<: *replaceElements, operationId: replaceOddElements}
    post: {<<: *addElements, operationId: addOddElements}
    delete: {<<: *deleteElements, operationId: deleteOddElements}
  /v1/keys:
    get: &listKeys
      tags: [plain]
      operationId: listKeys
      description: "Streams keys in no particular order, one JSON object per line."
      parameters:
        - *database
        - {name: prefix, in: query, schema: {type: string}, description: "Returns only keys with this prefix."}
        - {name: match, in: query, schema: {type: string}, description: "Returns only keys that match this glob pattern, as in SCAN MATCH."}
        - {name: type, in: query, schema: {enum: [string, hash, list, set, sorted_set, stream]}, description: "Returns only keys of this type."}
        - {name: within, in: query, schema: {type: string}, description: "Ends the page after about this long, such as 500ms, even if it has no keys yet."}
        - {name: values, in: query, schema: {type: boolean}, description: "Includes values."}
        - {name: limit, in: query, schema: {type: integer}, description: "The maximum number of keys to return. 0 means no limit."}
        - {name: page, in: query, schema: {type: string}, description: "The page token from the last line of the previous response."}
        - {name: consistency, in: query, schema: {enum: [any]}, description: "Allows any replica to serve the read, so the result may be stale."}
      responses:
        "200":
          description: The keys.
          content:
            application/x-ndjson:
              schema:
                type: object
                properties:
                  key: {type: string}
                  keyBase64: {type: string, description: "The key in base64, if it is not valid UTF-8."}
                  value: {type: string}
                  valueBase64: {type: string, description: "The value in base64, if it is not valid UTF-8."}
                  type: {enum: [hash, list, set, sorted_set, stream], description: "The type of the key. Absent for strings."}
                  elements: {type: array, items: {$ref: "#/components/schemas/element"}, description: "The elements of a collection, in place of value."}
                  db: {type: integer, description: "In a listing with values, the database, unless that is 0."}
                  continued: {type: boolean, description: "This line contains further elements of the previous line's key."}
                  stream: {$ref: "#/components/schemas/stream"}
                  version: {type: integer}
                  etag: {type: string, description: "The version as an ETag, for use in If-Match."}
                  expires: {type: string, format: date-time}
                  page: {type: string, description: "The token for the next page, on a final line of its own. Absent when the scan is complete."}
        default: {$ref: "#/components/responses/failure"}
  /v1/watch:
    get:
      tags: [plain]
      operationId: watchKeys
      description: "Streams changes, one JSON object per line. A line that contains only resume is a heartbeat."
      parameters:
        - *database
        - {name: key, in: query, schema: {type: string}, description: "Watches this key."}
        - {name: prefix, in: query, schema: {type: string}, description: "Watches all keys with this prefix. An empty prefix matches every key."}
        - {name: after, in: query, schema: {type: integer}, description: "Starts after the change that created this version of the key."}
        - {name: resume, in: query, schema: {type: string}, description: "Resumes after the line with this resume token."}
      responses:
        "200":
          description: The changes.
          content:
            application/x-ndjson:
              schema:
                type: object
                properties:
                  kind: {enum: [put, delete, expire, clear]}
                  key: {type: string}
                  keyBase64: {type: string, description: "The key in base64, if it is not valid UTF-8."}
                  value: {type: string}
                  valueBase64: {type: string, description: "The value in base64, if it is not valid UTF-8."}
                  type: {enum: [hash, list, set, sorted_set, stream], description: "The type of the key. Absent for strings."}
                  elements: {type: array, items: {$ref: "#/components/schemas/element"}, description: "The elements of a collection, in place of value."}
                  valueOmitted: {type: boolean, description: "The value is too large to retain, or the collection has many elements or has changed again. Read the key to get its value."}
                  version: {type: integer}
                  etag: {type: string, description: "The version as an ETag, for use in If-Match."}
                  partition: {type: integer}
                  revision: {type: integer}
                  expires: {type: string, format: date-time}
                  resume: {type: string}
        default: {$ref: "#/components/responses/failure"}
  /v1/past/{time}/keys/{key}:
    parameters:
      - &time {name: time, in: path, required: true, schema: {type: string, format: date-time}, description: "The point in time to read, which the cluster's backups must cover."}
      - &key {name: key, in: path, required: true, schema: {type: string}, description: "The key, percent-encoded. Slashes do not need encoding."}
      - *database
    get: {<<: *getKey, operationId: getPastKey, description: "Returns the value of the key at an earlier point in time."}
  /v1/past/{time}/elements/{key}:
    parameters: [*time, *key, *database]
    get: {<<: *getElements, operationId: getPastElements, description: "Returns one page of the key's elements at an earlier point in time."}
  /v1/past/{time}/keys/:
    parameters: [*time, *oddKey, *database]
    get: {<<: *getKey, operationId: getOddPastKey, description: "Returns the value of the key at an earlier point in time."}
  /v1/past/{time}/elements/:
    parameters: [*time, *oddKey, *database]
    get: {<<: *getElements, operationId: getOddPastElements, description: "Returns one page of the key's elements at an earlier point in time."}
  /v1/past/{time}/keys:
    parameters: [*time]
    get: {<<: *listKeys, operationId: listPastKeys, description: "Streams the keys that existed at an earlier point in time, one JSON object per line."}
  /v1/documents/{key}:
    parameters:
      - *key
      - &path {name: path, in: query, schema: {type: string, default: $}, description: "A JSONPath such as $.user.name. The leading $. is optional."}
      - *database
    get: &getDocument
      tags: [plain]
      operationId: getDocument
      description: "Returns a JSON document, or the value at a path. A path that can match several values returns an array of them."
      parameters: [*consistency, *ifMatch, *ifNoneMatch]
      responses:
        "200": {description: The value., headers: *valueHeaders, content: {application/json: {schema: {}}}}
        "304": {description: "The key's version matches If-None-Match."}
        default: {$ref: "#/components/responses/failure"}
    put: &putDocument
      tags: [plain]
      operationId: putDocument
      description: "Stores a JSON document, replaces the values at a path, or adds a member to an object."
      parameters:
        - {name: ttl, in: query, schema: {type: string, default: keep}, description: "The key's new time to live, in seconds or as a duration such as 1h30m."}
        - &ifOneMatch {name: If-Match, in: header, schema: {type: string}, description: "Requires the key to have this version. * matches any version."}
        - *ifAbsent
        - *idempotencyKey
      requestBody: {required: true, content: {application/json: {schema: {}}}}
      responses:
        "200": *written
        "201": {<<: *written, description: "The key was created."}
        default: {$ref: "#/components/responses/failure"}
    patch: &mergeDocument
      <<: *putDocument
      operationId: mergeDocument
      description: "Applies a merge patch (RFC 7396) to a JSON document, or to the values at a path."
      requestBody: {required: true, content: {application/merge-patch+json: {schema: {}}, application/json: {schema: {}}}}
    delete: &deleteDocument
      tags: [plain]
      operationId: deleteDocument
      description: "Deletes the values at a path, and the key if nothing is left of its document."
      parameters: [*ifOneMatch, *idempotencyKey]
      responses:
        "200":
          description: "The values were deleted or did not exist."
          headers: {ETag: {schema: {type: string}, description: "The new version, if the key still exists."}}
          content: {application/json: {schema: {$ref: "#/components/schemas/kv.v1.DeleteDocumentResponse"}}}
        default: {$ref: "#/components/responses/failure"}
  /v1/documents/:
    parameters: [*oddKey, *path, *database]
    get: {<<: *getDocument, operationId: getOddDocument}
    put: {<<: *putDocument, operationId: putOddDocument}
    patch: {<<: *mergeDocument, operationId: mergeOddDocument}
    delete: {<<: *deleteDocument, operationId: deleteOddDocument}
  /v1/functions:
    get: &listFunctions
      tags: [plain]
      operationId: listFunctions
      description: Returns the function libraries.
      parameters:
        - {name: consistency, in: query, schema: {enum: [any]}, description: "Allows any replica to serve the read, so the result may be stale."}
      responses:
        "200":
          description: The libraries.
          content:
            application/json:
              schema:
                type: object
                properties:
                  libraries:
                    type: array
                    items: {type: object, properties: {library: {type: string}, code: {type: string}, codeBase64: {type: string}}}
        default: {$ref: "#/components/responses/failure"}
  /v1/past/{time}/functions:
    parameters: [*time]
    get: {<<: *listFunctions, operationId: listPastFunctions, description: "Returns the function libraries at an earlier point in time."}
  /v1/indexes:
    get: &listIndexes
      tags: [plain]
      operationId: listIndexes
      description: Returns the definitions of a database's search indexes whose keys the user may read.
      parameters:
        - *database
        - {name: consistency, in: query, schema: {enum: [any]}, description: "Allows any replica to serve the read, so the result may be stale."}
      responses:
        "200":
          description: The indexes.
          content:
            application/json:
              schema:
                type: object
                properties:
                  indexes:
                    type: array
                    items:
                      type: object
                      properties:
                        index: {type: string}
                        indexBase64: {type: string}
                        definition: {type: array, items: {type: string}, description: "The arguments that follow the name in FT.CREATE."}
                        definitionBase64: {type: array, items: {type: string}}
                        aliases: {type: array, items: {type: string}}
                        aliasesBase64: {type: array, items: {type: string}}
        default: {$ref: "#/components/responses/failure"}
  /v1/indexes/{name}:
    parameters:
      - &index {name: name, in: path, required: true, schema: {type: string}, description: "The name or an alias of the index, percent-encoded."}
      - *database
    get:
      tags: [plain]
      operationId: getIndex
      description: "Waits until an index is built, and describes it."
      parameters:
        - &onStandby {name: consistency, in: query, schema: {enum: [any]}, description: "Allows a standby cluster to serve the read."}
      responses:
        "200":
          description: The index.
          content:
            application/json:
              schema:
                type: object
                properties:
                  index: {type: string}
                  definition: {$ref: "#/components/schemas/kv.v1.IndexDefinition"}
                  keys: {type: integer, description: "The number of keys in the index."}
                  bytes: {type: integer, description: "The memory of the index, for one replica of each partition."}
                  failures: {type: integer, description: "The number of keys that are left out, because a value does not fit its field."}
                  failure: {type: string, description: "A message that names one of those keys and the cause."}
        default: {$ref: "#/components/responses/failure"}
    put:
      tags: [plain]
      operationId: createIndex
      description: "Creates an index. Fails with 412 if the name has another definition."
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/kv.v1.IndexDefinition"}}}}
      responses:
        "200": &indexExists
          description: "The index already has this definition."
          content: {application/json: {schema: {$ref: "#/components/schemas/kv.v1.CreateIndexResponse"}}}
        "201": {<<: *indexExists, description: "The index was created."}
        default: {$ref: "#/components/responses/failure"}
    delete:
      tags: [plain]
      operationId: dropIndex
      description: "Removes an index and its aliases."
      parameters:
        - {name: keys, in: query, schema: {enum: [keep, delete], default: keep}, description: "delete first deletes the keys in the index, though not atomically."}
      responses:
        "200":
          description: "The index was removed or did not exist."
          content: {application/json: {schema: {$ref: "#/components/schemas/kv.v1.DropIndexResponse"}}}
        default: {$ref: "#/components/responses/failure"}
  /v1/indexes/{name}/search:
    parameters: &queryParameters
      - *index
      - *database
      - *onStandby
      - {name: timeout, in: query, schema: {type: string, default: 1m}, description: "The time limit, up to 10m. It includes the wait for a build."}
    post:
      tags: [plain]
      operationId: search
      description: "Returns one page of the keys that match a query."
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/kv.v1.Search"}}}}
      responses:
        "200":
          description: The matches.
          content:
            application/json:
              schema:
                type: object
                properties:
                  total: {type: integer, description: "The number of matches on all pages."}
                  hits:
                    type: array
                    items:
                      type: object
                      properties:
                        key: {type: string}
                        keyBase64: {type: string, description: "Replaces key if that is not UTF-8."}
                        score: {type: number, description: "Present with withScores."}
                        distances: {type: object, additionalProperties: {type: [number, string]}, description: "The distances that the vector clauses yield, by name. One that overflows is a string."}
                        value: {description: "The document, or an object with the fields of the hash or the requested fields. Absent with keysOnly."}
        default: {$ref: "#/components/responses/failure"}
  /v1/indexes/{name}/aggregate:
    parameters: *queryParameters
    post:
      tags: [plain]
      operationId: aggregate
      description: "Passes the matches of a query through a pipeline, and returns its rows."
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/kv.v1.Aggregation"}}}}
      responses:
        "200":
          description: The rows.
          content: {application/json: {schema: {type: object, properties: {rows: {type: array, items: {type: object}}}}}}
        default: {$ref: "#/components/responses/failure"}
  /v1/past/{time}/indexes:
    parameters: [*time]
    get: {<<: *listIndexes, operationId: listPastIndexes, description: "Returns the definitions of search indexes at an earlier point in time."}
  /v1/restore:
    post:
      tags: [plain]
      operationId: restoreKeys
      description: "Writes up to 1,000 distinct keys, in any order and not atomically. After an error, some of them may have been written."
      parameters:
        - {name: Idempotency-Key, in: header, schema: {type: string}, description: "Prevents a retry from adding the same elements twice."}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                keys: {type: array, items: {$ref: "#/components/schemas/restoredKey"}}
      responses:
        "204": {description: "All keys were written."}
        default: {$ref: "#/components/responses/failure"}
  /v1/memory-usage:
    post:
      tags: [plain]
      operationId: memoryUsage
      description: "Returns the memory usage of up to 1,000 keys. Requires permission to run MEMORY USAGE."
      parameters: [*database]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                keysBase64: {type: array, items: {type: string}}
      responses:
        "200":
          description: The sizes.
          content:
            application/json:
              schema:
                type: object
                properties:
                  bytes:
                    type: array
                    items: {type: [integer, "null"]}
                    description: "One size per key, in request order. Null if the key does not exist or the user is not allowed to read it."
        default: {$ref: "#/components/responses/failure"}
  /v1/usage:
    get:
      tags: [plain]
      operationId: usage
      description: "Measures the memory of a database by key prefix. Counts the keys on which the user may run SCAN and MEMORY USAGE."
      parameters:
        - {name: prefix, in: query, schema: {type: string}, description: "Measure only keys with this prefix, and group them by what follows it."}
        - {name: separator, in: query, schema: {type: string, default: ":"}, description: "The text that ends a prefix."}
        - {name: depth, in: query, schema: {type: integer, minimum: 1, maximum: 16, default: 1}, description: "The number of separators in a prefix."}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 20}, description: "The number of prefixes to return."}
        - {name: within, in: query, schema: {type: string, default: 10s}, description: "After this time, estimate the result from the keys measured so far."}
        - *database
      responses:
        "200":
          description: "One JSON object per line: progress, and then the result. A response without a line that has done set is incomplete."
          content:
            application/x-ndjson:
              schema:
                type: object
                properties:
                  scanned: {type: number, description: "The fraction of the database that was measured. Below 1, all numbers are estimates."}
                  keys: {type: integer}
                  bytes: {type: integer}
                  done: {type: boolean}
                  omitted: {type: boolean, description: "There are more prefixes than those listed."}
                  truncated: {type: boolean, description: "There were too many prefixes to count them all, so the numbers of a prefix may be too low."}
                  prefixes:
                    type: array
                    description: "The largest prefixes. Keys without a further separator have the prefix of the request."
                    items:
                      type: object
                      properties:
                        prefix: {type: string}
                        prefixBase64: {type: string, description: "Replaces prefix if it is not valid UTF-8."}
                        keys: {type: integer}
                        bytes: {type: integer}
        default: {$ref: "#/components/responses/failure"}
  /v1/size:
    get:
      tags: [plain]
      operationId: size
      description: Returns the number of keys in a database.
      parameters: [*database]
      responses:
        "200":
          description: "The number of keys."
          content: {application/json: {schema: {$ref: "#/components/schemas/kv.v1.SizeResponse"}}}
        default: {$ref: "#/components/responses/failure"}
  /v1/cluster:
    get:
      tags: [plain]
      operationId: cluster
      description: "Returns the members of the cluster and the leader of each partition."
      responses:
        "200":
          description: "The cluster topology."
          content: {application/json: {schema: {$ref: "#/components/schemas/kv.v1.ClusterResponse"}}}
        default: {$ref: "#/components/responses/failure"}
  /v1/users:
    get:
      tags: [plain]
      operationId: listUsers
      description: "Lists users, without their passwords. Requires permission to run ACL LIST."
      responses:
        "200":
          description: The users.
          content:
            application/json:
              schema:
                type: object
                properties:
                  revision: {type: integer, description: "Increases with every change to the users."}
                  mode: {enum: [Open, Optional, Required], description: "Whether clients must authenticate."}
                  users:
                    type: array
                    items:
                      type: object
                      properties:
                        name: {type: string}
                        owner: {type: string, description: "The resource that manages this user, such as a KVUser. Change the user through that resource."}
                        enabled: {type: boolean}
                        passwords: {type: integer, description: "The number of passwords."}
                        inheritedPasswords: {type: integer, description: "How many of the passwords came from a backup or a primary and are not the owner's."}
                        setIn: {type: string, description: "The ID of the cluster in which the owner last set the user."}
                        formerOwner: {type: string, description: "The owner that a restored user had before the restore."}
                        rules: {type: string, description: "The ACL rules, in the format of ACL LIST."}
        default: {$ref: "#/components/responses/failure"}
    post:
      tags: [plain]
      operationId: replaceUsers
      description: "Creates or replaces several users in one atomic change. Other users are kept. Requires permission to run ACL SETUSER."
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                users:
                  type: object
                  additionalProperties: {type: array, items: {type: string}}
                  description: "The complete rules of each user, as in an ACL file."
                  example: {shop: ["on", ">password", "~cart:*", "+@read"]}
                force: {type: boolean, description: "Allows a change after which no user can manage users, or clients no longer need a password."}
      responses:
        "204": {description: "All nodes have applied the change."}
        default: {$ref: "#/components/responses/failure"}
  /v1/users/{name}:
    parameters:
      - {name: name, in: path, required: true, schema: {type: string}}
    post:
      tags: [plain]
      operationId: changeUser
      description: |
        Creates or updates a user, and responds once all nodes have applied the change. Requires permission to run ACL SETUSER.
        On a cluster without authentication, setting a password for the default user makes authentication mandatory for all clients.
      parameters:
        - {name: If-None-Match, in: header, schema: {const: "*"}, description: "Requires that the user does not exist."}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                rules:
                  type: array
                  items: {type: string}
                  description: "ACL SETUSER rules, applied on top of the existing ones. A new user is enabled and has no permissions until rules grant them."
                  example: ["~cart:*", "+@read"]
                newPassword: {type: boolean, description: "Adds a random password. Existing passwords remain valid."}
      responses:
        "200": &changedUser
          description: "The user was updated."
          content:
            application/json:
              schema:
                type: object
                properties:
                  name: {type: string}
                  password: {type: string, description: "The new password, if requested. It cannot be retrieved later."}
        "201": {<<: *changedUser, description: "The user was created."}
        default: {$ref: "#/components/responses/failure"}
    delete:
      tags: [plain]
      operationId: deleteUser
      description: "Deletes a user and closes its connections. Requires permission to run ACL DELUSER."
      responses:
        "200":
          description: "The user was deleted or did not exist."
          content: {application/json: {schema: {type: object, properties: {deleted: {type: boolean, description: "Whether the user existed."}}}}}
        default: {$ref: "#/components/responses/failure"}
  /v1/backups:
    get:
      tags: [plain]
      operationId: listBackups
      description: "Lists backups and the latest restorable time. Requires permission to run LASTSAVE."
      responses:
        "200":
          description: The backups. All times are Unix milliseconds.
          content:
            application/json:
              schema:
                type: object
                properties:
                  settings: {type: object, description: "The backup location and schedule."}
                  looked: {type: integer, description: "When the backup location was last listed."}
                  backups:
                    type: array
                    description: "The backups, newest first."
                    items:
                      type: object
                      properties:
                        name: {type: string}
                        clusterID: {type: string}
                        taken: {type: integer, description: "The point in time that the backup captures."}
                        keys: {type: integer}
                        bytes: {type: integer, description: "The total size of the keys and values, in bytes."}
                        stored: {type: integer, description: "The size in the backup location, in bytes."}
                        partitions: {type: integer}
                        version: {type: string, description: "The version of the node that created the backup."}
                        incomplete: {type: boolean, description: "The backup did not finish and cannot be restored."}
                        verified: {type: integer, description: "When the backup was last verified. Absent if it has never been verified."}
                        damage: {type: string, description: "The damage found by the last verification."}
                        restorableTo: {type: integer, description: "The latest time to which point-in-time recovery can restore from this backup."}
                        logDamage: {type: string, description: "Why the archived log ends at restorableTo, if entries are missing or corrupt."}
                        identity: {type: object, description: "The name of the cluster that created the backup."}
                  running: {$ref: "#/components/schemas/backupProgress"}
                  next: {type: integer, description: "When the next backup is scheduled."}
                  problem: {type: object, properties: {reason: {type: string}, message: {type: string}}, description: "The reason why backups are failing."}
                  archivedTo: {type: integer, description: "The time up to which all writes are archived in the backup location."}
                  others: {type: array, items: {type: object}, description: The other clusters that have backups in the location.}
        default: {$ref: "#/components/responses/failure"}
    post:
      tags: [plain]
      operationId: startBackup
      description: "Starts a backup. Requires permission to run BGSAVE."
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                name: {type: string, description: "Up to 63 letters, digits, dashes, underscores and dots. Defaults to a timestamp."}
      responses:
        "202":
          description: "The backup has started. Poll GET /v1/backups to see when it completes."
          content: {application/json: {schema: {$ref: "#/components/schemas/backupProgress"}}}
        default: {$ref: "#/components/responses/failure"}
components:
  schemas:
    restoredKey:
      type: object
      properties:
        db: {type: integer, minimum: 0, maximum: 15}
        keyBase64: {type: string}
        type: {enum: [hash, list, set, sorted_set], description: "Absent for strings."}
        valueBase64: {type: string}
        elements: {type: array, items: {$ref: "#/components/schemas/element"}}
        continued: {type: boolean, description: Adds the elements instead of replacing the key.}
        expires: {type: string, format: date-time}
    stream:
      type: object
      description: >-
        The metadata of a stream, on the stream's first line. Continuation lines list the pending entries of its consumer groups.
        Absent unless the user has permission to run XINFO STREAM and XPENDING.
      properties:
        lastId: {type: string}
        maxDeletedId: {type: string}
        entriesAdded: {type: integer}
        groups: {type: array, items: {$ref: "#/components/schemas/consumerGroup"}}
        idempotency:
          type: object
          description: "The state of XADD IDMP. Absent if the stream has not used it."
          properties:
            seconds: {type: integer}
            maxMessages: {type: integer}
            added: {type: integer}
            duplicates: {type: integer}
            messages:
              type: array
              items: {type: object, properties: {producerBase64: {type: string}, idBase64: {type: string}, entry: {type: string}}}
    consumerGroup:
      type: object
      properties:
        name: {type: string}
        nameBase64: {type: string}
        lastDeliveredId: {type: string}
        entriesRead: {type: integer, description: "Absent if unknown."}
        consumers:
          type: array
          items:
            type: object
            properties:
              name: {type: string}
              nameBase64: {type: string}
              seen: {type: string, format: date-time}
              active: {type: string, format: date-time, description: When the consumer last read or claimed an entry.}
              neverActive: {type: boolean}
        pending:
          type: array
          items:
            type: object
            properties:
              id: {type: string}
              consumer: {type: string}
              consumerBase64: {type: string}
              delivered: {type: string, format: date-time}
              deliveries: {type: integer}
              released: {type: boolean, description: "Whether XNACK has released the entry, which then has no consumer."}
    backupProgress:
      type: object
      description: "The progress of a running backup or verification."
      properties:
        name: {type: string}
        verifying: {type: boolean, description: "Whether this is a verification."}
        started: {type: integer}
        done: {type: integer, description: "The bytes of keys and values processed so far."}
        total: {type: integer, description: "The total number of bytes, or 0 if not yet known."}
    element:
      type: object
      properties:
        name: {type: string, description: "The hash field, the set or sorted set member, or the stream entry ID."}
        nameBase64: {type: string, description: "The name in base64, if it is not valid UTF-8."}
        value: {type: string, description: "The value of a hash field or list element."}
        valueBase64: {type: string, description: "The value in base64, if it is not valid UTF-8."}
        score: {type: [number, string], description: "The score of a sorted set member: a number, inf or -inf."}
        expires: {type: string, format: date-time, description: "When the hash field expires. Absent if it has no TTL."}
        fields: {type: array, items: {$ref: "#/components/schemas/element"}, description: "The fields of a stream entry, each with a name and a value."}
    collection:
      type: object
      required: [type, elements]
      properties:
        key: {type: string}
        keyBase64: {type: string, description: "The key in base64, if it is not valid UTF-8."}
        type: {enum: [hash, list, set, sorted_set, stream], description: "This API can read and delete streams, but not write them."}
        elements: {type: array, items: {$ref: "#/components/schemas/element"}}
        length: {type: integer, description: "The total number of elements in the collection."}
        version: {type: integer}
        etag: {type: string, description: "The version as an ETag, for use in If-Match."}
        expires: {type: string, format: date-time}
        page: {type: string, description: "The token for the next page. Absent on the last page."}
    changedElements:
      type: object
      properties:
        added: {type: integer, description: "The number of elements that did not exist before."}
        deleted: {type: integer, description: "The number of elements deleted."}
        element: {$ref: "#/components/schemas/element"}
        elements: {type: array, items: {$ref: "#/components/schemas/element"}}
        length: {type: integer, description: "The number of elements after the change."}
        version: {type: string, format: uint64}
        etag: {type: string, description: "The version as an ETag, for use in If-Match."}
  securitySchemes:
    password: {type: http, scheme: basic}
    token: {type: http, scheme: bearer}
  responses:
    failure:
      description: |
        - 400: The request is invalid. The message gives details.
        - 401: Credentials are missing or wrong.
        - 403: The user lacks permission.
        - 404: The key does not exist.
        - 409: The write may or may not have been executed. Without an idempotency key, check its effect before retrying.
        - 412: A condition is not met, or the key has the wrong type.
        - 422: The result overflows 64 bits, or the idempotency key was already used for a different write.
        - 503: The request was not executed and is safe to retry.
        - 507: The memory limit is reached or a volume is full.
      content:
        application/json:
          schema:
            type: object
            properties:
              code: {type: string}
              reason: {type: string}
              message: {type: string}
              currentVersion: {type: integer, description: "If a condition is not met, the key's current version, or 0 if the key does not exist."}
              etag: {type: string, description: "The current version as an ETag, for use in If-Match."}
              executed: {type: boolean, description: "Set if a write with this idempotency key has been executed, but its result is no longer stored."}
