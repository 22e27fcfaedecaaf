using ActorQuorum.Stores;

namespace ActorQuorum.Server.Tests.Clients;

public sealed class CompareAndSetTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_key_keeps_its_lease_and_a_new_key_has_none(bool isEmbedded)
    {
        await using var served = await ServedNode.StartAsync();
        var store = isEmbedded ? served.Store : served.Connect().Store;
        var lease = await store.Leases.GrantAsync(TimeSpan.FromHours(1)).InTime();
        var first = await store.PutAsync("session", "1", lease).InTime();

        var second = await store.CompareAndSetAsync("session", first, "2").InTime();

        (await store.CompareAndSetAsync("session", first, "stale").InTime()).IsCommitted.ShouldBeFalse();
        (await store.CompareAndSetAsync("session", 0, "new").InTime()).IsCommitted.ShouldBeFalse();
        (await ReadAsync(store)).ShouldBe(("2", lease));

        await store.Leases.RevokeAsync(lease).InTime();

        (await store.CompareAndSetAsync("session", second.Revision, "late").InTime()).IsCommitted.ShouldBeFalse();
        var created = await store.CompareAndSetAsync("session", 0, "3").InTime();
        (await store.CompareAndSetAsync("session", created.Revision, "4").InTime()).IsCommitted.ShouldBeTrue();
        (await ReadAsync(store)).ShouldBe(("4", 0));
    }

    private static async Task<(string Value, long Lease)> ReadAsync(QuorumStore store)
    {
        var entry = (await store.GetAsync("session").InTime()).ShouldNotBeNull();
        return (entry.Value.ToString(), entry.Lease);
    }
}
