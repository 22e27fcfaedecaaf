using ActorQuorum.TestKit.Linearizability.Searching;

namespace ActorQuorum.TestKit.Tests.Linearizability;

public sealed class ConfigurationCacheTests
{
    private const int Completed = 200;
    private const int Lost = 70;

    private readonly ConfigurationCache<string?> _cache = new(StringComparer.Ordinal);

    [Fact]
    public void A_configuration_is_added_only_once()
    {
        _cache.Add(Set([1, 2], []), "a").ShouldBeTrue();
        _cache.Add(Set([2, 1], []), "a").ShouldBeFalse();
        _cache.Add(Set([1, 2], []), "b").ShouldBeTrue();
        _cache.Add(Set([1, 2], []), null).ShouldBeTrue();
        _cache.Add(Set([1, 3], []), "a").ShouldBeTrue();
        _cache.Count.ShouldBe(4);
    }

    [Fact]
    public void A_configuration_covers_those_with_a_superset_of_its_lost_operations()
    {
        _cache.Add(Set([1], [3, 65]), "a").ShouldBeTrue();
        _cache.Add(Set([1], [3, 4, 65]), "a").ShouldBeFalse();
        _cache.Add(Set([1], [3, 66]), "a").ShouldBeTrue("neither is a subset of the other");
        _cache.Add(Set([1], [3]), "a").ShouldBeTrue();
        _cache.Add(Set([1], [3, 69]), "a").ShouldBeFalse();
    }

    /// <summary>Checks the compressed bit set against an ordinary set.</summary>
    [Fact]
    public void Two_sets_are_equal_only_with_the_same_elements()
    {
        var random = new Random(2026);
        var placed = new OperationSet(Completed, Lost);
        var content = new SortedSet<int>();
        var seen = new HashSet<string>();
        for (var step = 0; step < 20_000; step++)
        {
            // Mostly changes elements near the border between full and empty words, as a search does.
            var border = content.Count;
            var at = random.Next(10) == 0 ? random.Next(Completed) : Math.Clamp(border + random.Next(-4, 5), 0, Completed - 1);
            if (content.Remove(at)) placed.Remove(at);
            else if (content.Add(at)) placed.Add(at);
            _cache.Add(placed, "a").ShouldBe(seen.Add(string.Join(',', content)));
            placed.Window.Length.ShouldBeLessThanOrEqualTo(4);
        }

        seen.Count.ShouldBeInRange(1000, 19_999);
    }

    [Fact]
    public void Full_words_need_no_memory()
    {
        var placed = Set(Enumerable.Range(0, 130), []);
        (placed.WindowBegin, placed.Window.Length).ShouldBe((2, 1));
        placed.Remove(5);
        (placed.WindowBegin, placed.Window.Length).ShouldBe((0, 3));
    }

    private static OperationSet Set(IEnumerable<int> completed, IEnumerable<int> lost)
    {
        var set = new OperationSet(Completed, Lost);
        foreach (var at in completed) set.Add(at);
        foreach (var at in lost) set.ToggleUnknown(at);
        return set;
    }
}
