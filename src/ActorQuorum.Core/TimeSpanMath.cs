namespace ActorQuorum.Core;

/// <summary>Adds the comparisons of <see cref="Math"/> to <see cref="TimeSpan"/>.</summary>
internal static class TimeSpanMath
{
    extension(TimeSpan)
    {
        public static TimeSpan Min(TimeSpan one, TimeSpan other) => one < other ? one : other;

        public static TimeSpan Max(TimeSpan one, TimeSpan other) => one > other ? one : other;

        public static TimeSpan Clamp(TimeSpan value, TimeSpan min, TimeSpan max) => new(Math.Clamp(value.Ticks, min.Ticks, max.Ticks));
    }
}
