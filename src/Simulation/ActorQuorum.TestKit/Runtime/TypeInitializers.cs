using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace ActorQuorum.TestKit.Runtime;

/// <summary>
/// Determines whether a type's static constructor has run, without running it, so that the simulator can read an application's static
/// fields without side effects.
/// </summary>
/// <remarks>
/// .NET has no API for this, so the class reads a flag in the runtime's method table. It first verifies the flag's location on a probe
/// type.
/// </remarks>
internal static class TypeInitializers
{
    private const string MethodTable = "System.Runtime.CompilerServices.MethodTable";
    private const int InitializedFlag = 1;

    private static readonly Lazy<int> s_flagsPointerOffset = new(FindOffset);

    public static bool HasRun(Type type) => type.TypeInitializer is null || ReadFlag(type, s_flagsPointerOffset.Value);

    private static bool ReadFlag(Type type, int offset) =>
        (Marshal.ReadInt32(Marshal.ReadIntPtr(type.TypeHandle.Value, offset)) & InitializedFlag) != 0;

    private static int FindOffset()
    {
        var table = Type.GetType(MethodTable) ?? throw PrivateMembers.CreateMissingMemberError(typeof(Task), MethodTable);
        var offset = PrivateMembers.GetField(table, "AuxiliaryData").GetCustomAttribute<FieldOffsetAttribute>()?.Value;
        if (offset is { } known && !ReadFlag(typeof(Probe), known))
        {
            RuntimeHelpers.RunClassConstructor(typeof(Probe).TypeHandle);
            if (ReadFlag(typeof(Probe), known)) return known;
        }

        throw PrivateMembers.CreateMissingMemberError(typeof(Task), "the flag of an initialized type");
    }

    private static class Probe
    {
        public static readonly object Value = new();
    }
}
