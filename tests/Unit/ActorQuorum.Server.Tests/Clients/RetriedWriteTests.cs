using ActorQuorum.Client;
using ActorQuorum.Commands;
using ActorQuorum.Platform;
using ActorQuorum.Processors;
using ActorQuorum.Server.Tests.Http;
using ActorQuorum.StateMachine.Deduplication;

namespace ActorQuorum.Server.Tests.Clients;

/// <summary>A real node behind a server. The test decides which answers get lost between the two.</summary>
public sealed class RetriedWriteTests : IAsyncLifetime, IAsyncDisposable
{
    private InMemoryCluster _cluster = null!;
    private LossyNode _lossy = null!;
    private EtcdServer _server = null!;
    private QuorumClient _client = null!;

    private QuorumNode Node => _cluster["n1"];

    public async Task InitializeAsync()
    {
        _cluster = await InMemoryCluster.StartAsync(1, builder => builder
            .AddProcessor("repeat", (store, payload) =>
            {
                store.Put("last", payload);
                return new string('x', int.Parse(payload.ToString(), null));
            })
            .AddProcessor("fail", (_, _) => throw new ProcessorException("on purpose")));
        await Eventually.ShouldBeAsync(() => Node.Status.FeatureLevel == FeatureLevel.Current, "the level has risen");
        _server = await ServerFixture.StartAsync(_lossy = new(Node), "127.0.0.1:0");
        _client = Connect(_server.Address);
    }

    Task IAsyncLifetime.DisposeAsync() => DisposeAsync().AsTask();

    public async ValueTask DisposeAsync()
    {
        _client.Dispose();
        await _server.DisposeAsync();
        await _cluster.DisposeAsync();
    }

    [Fact]
    public async Task Numbering_a_command_does_not_change_the_array_of_a_program()
    {
        var put = Command.Encode(CommandKind.Put, "\n\u0001k"u8, Caller.Process);
        byte[] array = [.. new byte[100], .. put.Span];

        (await Node.ProposeAsync(array.AsMemory(100)).InTime()).IsSuccess.ShouldBeTrue();

        array[..100].ShouldBe(new byte[100]);
    }

    [Fact]
    public async Task Each_kind_of_write_happens_once_although_its_answer_is_lost()
    {
        Task<T> LoseAsync<T>(Func<Task<T>> write)
        {
            _lossy.Errors.Enqueue(QuorumError.OutcomeUnknown);
            return write().InTime();
        }

        (await LoseAsync(() => _client.Store.PutAsync("a", "1"))).ShouldBe(2);
        (await LoseAsync(() => _client.Store.CompareAndSetAsync("a", 2, "2"))).ShouldBe(new(true, 3));
        (await LoseAsync(() => _client.Store.DeleteAsync("a"))).ShouldBeTrue();
        (await LoseAsync(() => _client.EnqueueAsync("repeat", "3"))).ToString().ShouldBe("xxx");
        var lease = await LoseAsync(() => _client.Leases.GrantAsync(TimeSpan.FromHours(1)));
        (await LoseAsync(() => _client.Leases.RevokeAsync(lease))).ShouldBeTrue();
        (Node.Status.Revision, _lossy.Errors.Count).ShouldBe((5, 0));
    }

    [Theory]
    [InlineData(QuorumError.NoSpace)]
    [InlineData(QuorumError.Overloaded)]
    public async Task An_error_that_means_no_effect_is_not_reported_after_a_lost_answer(QuorumError error)
    {
        _lossy.Errors.Enqueue(QuorumError.OutcomeUnknown);
        _lossy.Errors.Enqueue(error);
        (await _client.Store.PutAsync("a", "1").InTime()).ShouldBe(2);

        _lossy.Errors.Enqueue(error);
        (await GetErrorAsync(_client.Store.PutAsync("a", "2"))).Error.ShouldBe(error);
    }

    [Fact]
    public async Task A_write_is_repeated_while_there_is_no_leader()
    {
        foreach (var error in (QuorumError[])[QuorumError.NoLeader, QuorumError.NoLeader, QuorumError.OutcomeUnknown, QuorumError.NoLeader])
            _lossy.Errors.Enqueue(error);

        (await _client.Store.PutAsync("a", "1").InTime(), _lossy.Errors.Count).ShouldBe((2, 0));
    }

    [Fact]
    public async Task A_kept_error_ends_the_retries()
    {
        await _client.Leases.GrantAsync(TimeSpan.FromHours(1), id: 7).InTime();
        _lossy.Errors.Enqueue(QuorumError.OutcomeUnknown);

        (await GetErrorAsync(_client.Leases.GrantAsync(TimeSpan.FromHours(1), id: 7))).Error.ShouldBe(QuorumError.Refused);
    }

    [Fact]
    public async Task A_write_has_an_unknown_outcome_if_its_client_is_disposed()
    {
        var (applied, disposed) = (new TaskCompletionSource(), new TaskCompletionSource());
        _lossy.Errors.Enqueue(QuorumError.OutcomeUnknown);
        _lossy.BeforeError = () => applied.TrySetResult() ? disposed.Task : Task.CompletedTask;
        var put = _client.Store.PutAsync("a", "1");
        await applied.Task.InTime();

        _client.Dispose();
        disposed.SetResult();

        (await GetErrorAsync(put)).Error.ShouldBe(QuorumError.OutcomeUnknown);
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task A_write_moves_to_another_endpoint_if_its_node_hangs_after_applying_it()
    {
        await using HangingServer one = new(_server.Address), other = new(_server.Address);
        using var client = new QuorumClient(
            new QuorumClientOptions { Endpoints = [one.Address, other.Address], RequestTimeout = Eventually.Deadline });
        _lossy.Errors.Enqueue(QuorumError.OutcomeUnknown);
        _lossy.BeforeError = () => Task.Run(one.Hang);

        (await client.Store.PutAsync("a", "1").InTime(), Node.Status.Revision).ShouldBe((2, 2));
    }

    [Fact]
    public async Task A_write_waits_for_its_node_if_no_endpoint_has_a_leader()
    {
        await using HangingServer proxy = new(_server.Address);
        using var client = new QuorumClient(
            new QuorumClientOptions { Endpoints = [_server.Address, proxy.Address], RequestTimeout = Eventually.Deadline });
        await client.Store.PutAsync("a", "1").InTime();
        _lossy.Errors.Enqueue(QuorumError.NoSpace);
        _lossy.BeforeError = () =>
        {
            _lossy.HasLeader = false;
            var before = _lossy.StatusReads;
            return Eventually.ShouldBeAsync(() => _lossy.StatusReads > before + 8, "the client checks the endpoints again and again");
        };

        // After an abandoned attempt, the client could not report any error that means no effect.
        (await GetErrorAsync(client.Store.PutAsync("a", "2"))).Error.ShouldBe(QuorumError.NoSpace);
    }

    [Fact]
    public async Task A_large_result_that_was_lost_is_not_reported_as_a_refusal()
    {
        _lossy.Errors.Enqueue(QuorumError.OutcomeUnknown);
        var keyed = Node.Store.WithIdempotencyKey("large");
        await keyed.EnqueueAsync("repeat", "5000").InTime();

        foreach (var store in new[] { _client.Store, keyed })
        {
            var error = await GetErrorAsync(store.EnqueueAsync("repeat", "5000"));
            (error.Error, error.Message.Contains("took effect", StringComparison.Ordinal)).ShouldBe((QuorumError.OutcomeUnknown, true));
        }

        Node.Status.Revision.ShouldBe(3);
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task An_idle_client_opens_a_new_session_but_a_retry_in_an_expired_one_has_an_unknown_outcome()
    {
        // Other sessions push the client's out.
        async Task ExpireAsync()
        {
            var (since, nothing) = (Node.Status.AppliedIndex, Command.Encode(CommandKind.Txn, new ActorQuorum.Etcd.TxnRequest()));
            foreach (var sessions in Enumerable.Range(0, WriteSessions.MaxSessions).Chunk(4096))
            {
                await Task.WhenAll(sessions.Select(i => Node.ProposeAsync(
                    WriteEnvelope.AddNumber(nothing.Span, new((since << 20) + i, 0, 0, Node.Status.AppliedIndex))))).InTime();
            }
        }

        await _client.Store.PutAsync("a", "1").InTime();
        await ExpireAsync();
        (await _client.Store.PutAsync("a", "2").InTime()).ShouldBe(3);

        _lossy.Errors.Enqueue(QuorumError.OutcomeUnknown);
        _lossy.BeforeError = ExpireAsync;
        ((await GetErrorAsync(_client.Store.PutAsync("a", "3"))).Error, Node.Status.Revision).ShouldBe((QuorumError.OutcomeUnknown, 4));
    }

    [Theory]
    [InlineData("order-17")]
    [InlineData(" заказ\r\n17\0")]
    public async Task A_key_works_across_clients_and_the_embedded_node(string key)
    {
        (await _client.Store.WithIdempotencyKey(key).PutAsync("a", "1").InTime()).ShouldBe(2);
        using var restarted = Connect(_server.Address);

        foreach (var store in new[] { restarted.Store, Node.Store })
        {
            (await store.WithIdempotencyKey(key).PutAsync("a", "1").InTime()).ShouldBe(2);
            (await GetErrorAsync(store.WithIdempotencyKey(key).PutAsync("a", "2"))).Message.ShouldContain("a different request");
        }
    }

    [Fact]
    public async Task A_plain_client_passes_the_key_in_a_header()
    {
        using var json = new JsonClient(_server.Address);
        Task<JsonReply> GrantAsync(string header) => json.PostAsync("/v3/lease/grant", """{"TTL":3600}""", header: header);

        var first = await GrantAsync("Idempotency-Key: lease");

        (await GrantAsync("idempotency-key-bin: bGVhc2U")).ShouldBe(first);
        (await Node.Leases.ListAsync().InTime()).Count.ShouldBe(1);
        foreach (var bad in new[] { $"idempotency-key: {new string('k', 257)}", "idempotency-key-bin: !", "actorquorum-write-bin: AA" })
            (await GrantAsync(bad)).Status.ShouldBe(400, bad);
    }

    [Fact]
    public async Task A_key_is_refused_if_it_is_invalid_or_the_server_would_ignore_it()
    {
        foreach (var key in new[] { "", new string('é', 129), "\ud800" })
            Should.Throw<ArgumentException>(() => _client.Store.WithIdempotencyKey(key));
        await using var old = await ServerFixture.OpenAsync();
        using var client = Connect(old.Server.Address);

        (await GetErrorAsync(client.Store.WithIdempotencyKey("key").PutAsync("a", "1"))).Error.ShouldBe(QuorumError.UpgradeNeeded);
        old.Node.Status.Revision.ShouldBe(1);
    }

    [Fact]
    public async Task A_client_gets_the_errors_of_processors()
    {
        var (failed, unknown) = (await GetErrorAsync(_client.EnqueueAsync("fail")), await GetErrorAsync(_client.EnqueueAsync("none")));

        (failed.Error, unknown.Error).ShouldBe((QuorumError.ProcessorFailed, QuorumError.UnknownProcessor));
        (failed.Message + unknown.Message).ShouldMatch("on purpose.*no processor 'none'");
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task Only_root_calls_a_processor_while_authentication_is_enabled()
    {
        using var json = new JsonClient(_server.Address);
        foreach (var (path, body) in new[]
        {
            ("user/add", """{"name":"root","password":"p"}"""), ("user/grant", """{"user":"root","role":"root"}"""),
            ("user/add", """{"name":"ann","password":"p"}"""), ("enable", "{}"),
        })
        {
            (await json.PostAsync($"/v3/auth/{path}", body)).Status.ShouldBe(200, path);
        }

        using QuorumClient root = Connect(_server.Address, "root"), ann = Connect(_server.Address, "ann");

        (await root.EnqueueAsync("repeat", "1").InTime()).ToString().ShouldBe("x");
        (await GetErrorAsync(ann.EnqueueAsync("none"))).Message.ShouldContain("permission denied");
        (await GetErrorAsync(_client.EnqueueAsync("repeat", "1"))).Message.ShouldContain("user name is empty");
    }

    private static QuorumClient Connect(string address, string? user = null) =>
        new(new QuorumClientOptions { Endpoints = [address], User = user, Password = "p", RequestTimeout = Eventually.Deadline });

    private static Task<QuorumException> GetErrorAsync(Task call) => Should.ThrowAsync<QuorumException>(() => call.InTime());

    /// <summary>Fails the next commands with the queued errors. Only with an unknown outcome is the command applied first.</summary>
    private sealed class LossyNode(QuorumNode node) : IQuorumNode
    {
        private int _statusReads;

        public System.Collections.Concurrent.ConcurrentQueue<QuorumError> Errors { get; } = new();

        public Func<Task> BeforeError { get; set; } = () => Task.CompletedTask;

        public bool HasLeader { get; set; } = true;

        public int StatusReads => Volatile.Read(ref _statusReads);

        public NodeStatus Status
        {
            get
            {
                Interlocked.Increment(ref _statusReads);
                return HasLeader ? node.Status : node.Status with { Leader = default };
            }
        }

        public Task Completion => node.Completion;

        public async Task<CommandResult> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default)
        {
            if (!Errors.TryDequeue(out var error)) return await node.ProposeAsync(command, cancellationToken);
            if (error == QuorumError.OutcomeUnknown) await node.ProposeAsync(command, cancellationToken);
            await BeforeError();
            throw new QuorumException(error, "on purpose");
        }

        public Task<CommandResult> QueryAsync(
            ReadOnlyMemory<byte> query, Consistency consistency, CancellationToken cancellationToken = default) =>
            node.QueryAsync(query, consistency, cancellationToken);
    }
}
