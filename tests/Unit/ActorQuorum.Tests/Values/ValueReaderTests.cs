using ActorQuorum.Durability.Values;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.Tests.Values;

public sealed class ValueReaderTests
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(5);

    private readonly ManualTime _time = new();
    private readonly ValueFixture _fixture = new(ValueFixture.Options with { CacheBytes = 1 << 20 });
    private readonly string _value = ValueFixture.Text("a");
    private readonly ValueReader _reader;

    public ValueReaderTests()
    {
        _fixture.Put("a", _value);
        _fixture.TakeSnapshot();
        _fixture.Restart();
        _reader = new(_fixture.Values, _time, s_timeout);
    }

    [Fact]
    public async Task The_disk_is_read_on_a_reader_thread_and_a_cached_value_is_returned_at_once()
    {
        List<string?> threads = [];
        _fixture.Files.BeforeRead = () => threads.Add(Thread.CurrentThread.Name);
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
        DiskReads.TryReadFromCache("a", key => _fixture.Get(key)!).ShouldBeNull();
        using (DiskReads.Forbid()) Should.Throw<ValueUnavailableException>(() => _fixture.Get("a"));
    }

    [Fact]
    public async Task A_read_waits_until_its_value_is_healed()
    {
        var read = await BeginDamagedReadAsync();
        _fixture.Damage("a");
        _fixture.Values.RepairQueue.End(_fixture.Find("a"), isRepaired: true);
        (await read.InTime()).ShouldBe(_value);
    }

    [Fact]
    public async Task A_read_fails_if_nobody_has_its_value()
    {
        var read = await BeginDamagedReadAsync();
        _fixture.Values.RepairQueue.End(_fixture.Find("a"), isRepaired: false);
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
        StringCommands.ReadValue(await _reader.RunAsync(_fixture.Store.View, view => view.Query(StringCommands.Get("a")), default));

    private async Task<Task<string?>> BeginDamagedReadAsync()
    {
        _fixture.Damage("a");
        var read = ReadAsync();
        await Eventually.ShouldBeAsync(() => _time.Waiting.Count == 1, "the read waits");
        return read;
    }
}
