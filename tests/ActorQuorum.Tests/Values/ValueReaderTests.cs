using ActorQuorum.Durability.Values;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.Tests.Values;

public sealed class ValueReaderTests
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(5);

    private readonly ManualTime _time = new();
    private readonly ValueRig _rig = new(ValueRig.Options with { CacheBytes = 1 << 20 });
    private readonly string _value = ValueRig.Text("a");
    private readonly ValueReader _reader;

    public ValueReaderTests()
    {
        _rig.Put("a", _value);
        _rig.TakeSnapshot();
        _rig.Restart();
        _reader = new(_rig.Values, _time, s_timeout);
    }

    [Fact]
    public async Task The_disk_is_read_on_a_reader_thread_and_a_cached_value_is_returned_at_once()
    {
        List<string?> threads = [];
        _rig.Files.BeforeRead = () => threads.Add(Thread.CurrentThread.Name);
        (await ReadAsync().InTime()).ShouldBe(_value);

        var second = ReadAsync();
        second.IsCompletedSuccessfully.ShouldBeTrue();
        (await second).ShouldBe(_value);
        threads.ShouldBe(["actorquorum reader"]);
        DiskReads.AreForbidden.ShouldBeFalse();
    }

    [Fact]
    public void A_miss_gives_no_result_and_throws_only_outside_a_query()
    {
        DiskReads.TryWithout("a", key => _rig.Get(key)!).ShouldBeNull();
        using (DiskReads.Forbid()) Should.Throw<ValueUnavailableException>(() => _rig.Get("a"));
    }

    [Fact]
    public async Task A_read_waits_until_its_value_is_healed()
    {
        var read = await BeginDamagedReadAsync();
        _rig.Damage("a");
        _rig.Values.Damaged.End(_rig.Find("a"), isHealed: true);
        (await read.InTime()).ShouldBe(_value);
    }

    [Fact]
    public async Task A_read_fails_if_nobody_has_its_value()
    {
        var read = await BeginDamagedReadAsync();
        _rig.Values.Damaged.End(_rig.Find("a"), isHealed: false);
        var failure = await Should.ThrowAsync<ValueUnavailableException>(read.InTime());
        failure.Message.ShouldContain("0000000001.val at offset 0");
    }

    [Fact]
    public async Task A_read_waits_no_longer_than_its_timeout()
    {
        var read = await BeginDamagedReadAsync();
        _time.Advance(s_timeout);
        (await Should.ThrowAsync<QuorumException>(read.InTime())).Error.ShouldBe(QuorumError.TimedOut);
    }

    private async Task<string?> ReadAsync() =>
        StoredText.ReadValue(await _reader.RunAsync(_rig.Store.View, view => view.Query(StoredText.Get("a")), default));

    private async Task<Task<string?>> BeginDamagedReadAsync()
    {
        _rig.Damage("a");
        var read = ReadAsync();
        await Eventually.ShouldBeAsync(() => _time.Waiting.Count == 1, "the read waits");
        return read;
    }
}
