using ActorQuorum.Commands;
using ActorQuorum.StateMachine.Auth;
using FsCheck;
using FsCheck.Fluent;

namespace ActorQuorum.Tests.StateMachine.Auth;

public sealed class KeyRightsTests
{
    private static readonly byte[] s_last = [255, 255, 255, 255, 255];

    [Theory]
    [Trait("Kind", "search")]
    [InlineData(FixedCases.Seed)]
    public void An_interval_is_included_if_all_its_keys_are(ulong firstSeed)
    {
        var interval = from key in Keys.Few from end in Keys.RangeEnd select new KeyInterval(key, end);
        var permissions = Gen.Choose(0, 6).SelectMany(count => Gen.ArrayOf(interval.Where(IsPermission), count));
        Prop.ForAll(permissions.ToArbitrary(), interval.ToArbitrary(), Compare).Check(FixedCases.From(firstSeed).WithMaxTest(5000));
    }

    [Theory]
    [Trait("Kind", "search")]
    [InlineData(FixedCases.Seed)]
    public void A_set_of_keys_is_included_if_each_key_is(ulong firstSeed)
    {
        var interval = from key in Keys.Few from end in Keys.RangeEnd select new KeyInterval(key, end);
        var permissions = Gen.Choose(0, 6).SelectMany(count => Gen.ArrayOf(interval.Where(IsPermission), count));
        var keys = Gen.Choose(0, 4).SelectMany(count => Gen.ArrayOf(Keys.Few, count));
        Prop.ForAll(permissions.ToArbitrary(), keys.ToArbitrary(), (granted, requested) =>
        {
            new KeyRights(granted).Covers(from => requested.Where(key => Keys.Order.Compare(key, from) >= 0).Min(Keys.Order))
                .ShouldBe(requested.All(key => granted.Any(permission => Has(permission, key))));
        }).Check(FixedCases.From(firstSeed).WithMaxTest(5000));
    }

    private static void Compare(KeyInterval[] granted, KeyInterval requested)
    {
        // Permissions can only change at these keys.
        var boundaries = granted
            .SelectMany(permission => new[] { permission.Start.ToArray(), permission.RangeEnd.ToArray(), [.. permission.Start.Span, 0] })
            .Append(s_last);
        var keys = boundaries.Where(key => Has(requested, key)).Append(requested.Start.ToArray());
        new KeyRights(granted).Covers(requested).ShouldBe(keys.All(key => granted.Any(permission => Has(permission, key))));
    }

    private static bool IsPermission(KeyInterval interval) =>
        interval.IsSingle || interval.IsOpen || interval.Start.Span.SequenceCompareTo(interval.RangeEnd.Span) < 0;

    private static bool Has(KeyInterval interval, byte[] key) => Keys.IsIn(key, interval.Start.ToArray(), interval.RangeEnd.ToArray());
}
