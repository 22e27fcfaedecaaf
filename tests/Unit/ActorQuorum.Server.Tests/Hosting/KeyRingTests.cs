using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using ActorQuorum.AspNetCore.DataProtection;
using ActorQuorum.Server.Tests.Clients;
using ActorQuorum.Stores;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace ActorQuorum.Server.Tests.Hosting;

public sealed class KeyRingTests
{
    [Fact]
    public async Task Replicas_in_different_folders_share_their_keys_and_a_revocation()
    {
        await using var served = await ServedNode.StartAsync();
        await using var first = await StartAsync(served.Connection, AppContext.BaseDirectory);
        await using var second = await StartAsync(served.Connection, Path.GetTempPath());
        var (own, other) = (first.Services.GetDataProtector("cookie"), second.Services.GetDataProtector("cookie"));
        var cookie = own.Protect("alice");
        other.Unprotect(cookie).ShouldBe("alice");

        first.Get<IKeyManager>().RevokeAllKeys(DateTimeOffset.UtcNow);

        await Eventually.ShouldBeAsync(
            () => Record.Exception(() => other.Unprotect(cookie)) is CryptographicException, "the other replica refuses the cookie");
        (await served.Store.RangeAsync(StoreRange.All)).Entries
            .ShouldAllBe(entry => entry.Key.ToString().StartsWith("data-protection/ActorQuorum.Server.Tests/"));
    }

    [Fact]
    public async Task A_replica_without_requests_reads_the_ring_after_each_change()
    {
        await using var served = await ServedNode.StartAsync();
        await using var quiet = await StartAsync(served.Connection, AppContext.BaseDirectory);
        await using var other = await StartAsync(served.Connection, AppContext.BaseDirectory);
        var manager = (FollowingKeyManager)quiet.Get<IKeyManager>();

        for (var change = 0; change < 4; change++)
        {
            await Eventually.ShouldBeAsync(() => manager.HasReloaded, "the ring is read");
            var cached = manager.GetCacheExpirationToken();
            other.Get<IKeyManager>().CreateNewKey(DateTimeOffset.UtcNow, DateTimeOffset.UtcNow.AddDays(90));
            await Eventually.ShouldBeAsync(() => cached.IsCancellationRequested, "the cache has expired");
        }
    }

    [Fact]
    public async Task A_key_for_another_certificate_is_named_and_not_answered_with_a_new_one()
    {
        await using var served = await ServedNode.StartAsync();
        var log = new RecordingLoggers();
        await using var app = await Replica.StartAsync(
            served.Connection, builder => builder.Services.AddDataProtection().PersistKeysToQuorum("ring/"), log);
        var own = app.Get<IKeyManager>().GetAllKeys().Select(key => key.KeyId).ToList();

        using var rsa = RSA.Create();
        using var certificate = new CertificateRequest("CN=other", rsa, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1)
            .CreateSelfSigned(DateTimeOffset.UtcNow, DateTimeOffset.UtcNow.AddDays(1));
        await using var other = await Replica.StartAsync(
            served.Connection,
            builder => builder.Services.AddDataProtection().PersistKeysToQuorum("ring/").ProtectKeysWithCertificate(certificate));
        var key = other.Get<IKeyManager>().CreateNewKey(DateTimeOffset.UtcNow, DateTimeOffset.UtcNow.AddDays(90));

        app.Get<IKeyManager>().GetAllKeys().Select(seen => seen.KeyId).ShouldBe(own, ignoreOrder: true);
        log.Warnings.ShouldContain(line => line.Contains($"{key.KeyId} of another replica"));
    }

    [Fact]
    public async Task A_ring_leaves_out_a_longer_prefix_but_keeps_the_keys_of_earlier_releases()
    {
        await using var served = await ServedNode.StartAsync();
        await served.Store.PutAsync("keys/shop" + new string('a', 32), "<own/>").InTime();
        await served.Store.PutAsync("keys/shop-test" + new string('b', 32), "<shared/>").InTime();
        await served.Store.PutAsync("keys/shop~" + new string('c', 32), "<marked/>").InTime();
        await served.Store.PutAsync("keys/shop-test~" + new string('d', 32), "<foreign/>").InTime();
        using var shop = new QuorumXmlRepository(served.Store, "keys/shop");
        using var test = new QuorumXmlRepository(served.Store, "keys/shop-test");

        shop.StoreElement(new("new"), "");
        test.StoreElement(new("foreign"), "");

        shop.GetAllElements().Select(element => element.Name.LocalName).ShouldBe(["own", "shared", "marked", "new"], ignoreOrder: true);
    }

    [Fact]
    public async Task A_chosen_name_that_equals_the_folder_is_kept_and_payloads_with_the_hosts_name_stay_readable()
    {
        await using var served = await ServedNode.StartAsync();
        var folder = AppContext.BaseDirectory;
        await using var unnamed = await StartAsync(served.Connection, folder);
        var earlier = unnamed.Services.GetDataProtector("cookie").Protect("alice");
        await using var named = await Replica.StartAsync(served.Connection, builder =>
        {
            builder.Environment.ContentRootPath = folder;
            builder.Services.AddDataProtection().SetApplicationName(folder).PersistKeysToQuorum();
        });

        named.Get<IOptions<DataProtectionOptions>>().Value.ApplicationDiscriminator.ShouldBe(folder);
        named.Services.GetDataProtector("cookie").Unprotect(earlier).ShouldBe("alice");
    }

    [Fact]
    public async Task The_ring_of_a_node_is_in_its_store()
    {
        await using var app = await StartAsync(Replica.Embedded, AppContext.BaseDirectory);

        app.Services.GetDataProtector("cookie").Protect("alice");

        (await app.Get<QuorumStore>().RangeAsync(StoreRange.All)).Entries[0].Value.ToString().ShouldStartWith("<key ");
        await app.StopAsync().InTime();
    }

    [Fact]
    public async Task An_outage_keeps_the_known_keys_and_a_damaged_one_is_named()
    {
        await using var served = await ServedNode.StartAsync();
        await served.Store.PutAsync("ring/1", "<key/>").InTime();
        using var repository = new QuorumXmlRepository(served.Connect(";RequestTimeout=1s").Store, "ring/");
        await repository.Copy.LoadAsync(Eventually.Deadline).InTime();
        await served.Store.PutAsync("other/1", "<key").InTime();
        using var damaged = new QuorumXmlRepository(served.Store, "other/");

        await served.StopServingAsync();

        repository.GetAllElements().ShouldHaveSingleItem();
        Should.Throw<InvalidDataException>(damaged.GetAllElements).Message.ShouldContain("'other/1'");
    }

    [Fact]
    public async Task A_known_outage_costs_no_further_request()
    {
        using var client = new Client.QuorumClient(Client.QuorumClientOptions.Parse($"{Loopback.FreeAddress()};RequestTimeout=300ms"));
        using var repository = new QuorumXmlRepository(client.Store, "ring/");
        await Should.ThrowAsync<QuorumException>(repository.Copy.LoadAsync());

        // The error of a request would have the client's own cause inside, and not the copy's problem.
        Should.Throw<QuorumException>(repository.GetAllElements).InnerException.ShouldBeOfType<QuorumException>();
    }

    [Fact]
    public async Task While_one_call_is_stuck_in_an_outage_the_next_ones_send_nothing()
    {
        var gateway = new CutOffGateway();
        using var repository = new QuorumXmlRepository(new(gateway), "ring/");

        for (var call = 0; call < 3; call++) Should.Throw<QuorumException>(() => repository.StoreElement(new("key"), ""));

        await Eventually.ShouldBeAsync(() => gateway.Writes > 0, "the first call is sent");
        gateway.Writes.ShouldBe(1);
    }

    private static Task<WebApplication> StartAsync(string connection, string folder) => Replica.StartAsync(connection, builder =>
    {
        builder.Environment.ContentRootPath = folder;
        builder.Services.AddDataProtection().PersistKeysToQuorum();
    });

    private sealed class CutOffGateway : IStoreGateway
    {
        private int _writes;

        public int Writes => Volatile.Read(ref _writes);

        public QuorumException Outage { get; } = new(QuorumError.NoLeader, "no node answers");

        public Task<CommandResult> ProposeAsync(StoreRequest command, CancellationToken cancellationToken)
        {
            Interlocked.Increment(ref _writes);
            return QueryAsync(command, default, cancellationToken);
        }

        public Task<CommandResult> QueryAsync(StoreRequest query, Consistency consistency, CancellationToken cancellationToken) =>
            new TaskCompletionSource<CommandResult>().Task.WaitAsync(cancellationToken);

        public IAsyncEnumerable<StoreChanges> WatchAsync(StoreWatchRequest watch, CancellationToken cancellationToken) =>
            throw new NotSupportedException("The copy never loads.");
    }
}
