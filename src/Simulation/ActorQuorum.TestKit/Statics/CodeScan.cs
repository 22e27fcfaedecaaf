using System.Buffers.Binary;
using System.Reflection;
using System.Reflection.Emit;
using ActorQuorum.TestKit.Runtime;
using Member = System.Reflection.MemberInfo;

namespace ActorQuorum.TestKit.Statics;

/// <summary>
/// Finds the application's static fields that a test can reach, by following the calls in its IL through the application's assemblies.
/// <see cref="StaticStateMonitor"/> watches only these fields, because tests on other threads can change any other static field at any
/// time.
/// </summary>
/// <remarks>
/// All methods of a type count as reachable once the code constructs that type or passes it as a type argument, as in
/// <c>AddHostedService</c>, because a library may then call them.
/// </remarks>
internal sealed class CodeScan
{
    private const int MaxMembers = 20_000;
    private const BindingFlags Declared = BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance | BindingFlags.DeclaredOnly;

    private static readonly Dictionary<short, OperandType> s_operands = typeof(OpCodes).GetFields()
        .Select(field => (OpCode)field.GetValue(null)!).ToDictionary(code => code.Value, code => code.OperandType);

    private readonly HashSet<Member> _seen = [];

    /// <summary>Returns the application's static fields that a method can reach, except those that an earlier call has returned.</summary>
    public List<FieldInfo> FindStaticFields(MethodBase root)
    {
        List<FieldInfo> found = [];
        Queue<Member> pending = new([root]);
        while (_seen.Count < MaxMembers && pending.TryDequeue(out var member))
        {
            if (!_seen.Add(member)) continue;
            if (member is FieldInfo field && IsApplicationState(field)) found.Add(field);
            foreach (var next in TryLoad(() => ListReachable(member).ToList()) ?? []) pending.Enqueue(next);
        }

        return found;
    }

    /// <summary>
    /// Whether a field is a static field of the application. Fields of compiler-generated types such as <c>&lt;&gt;c</c> are excluded,
    /// because they only cache delegates and data.
    /// </summary>
    private static bool IsApplicationState(FieldInfo field) =>
        field is { IsStatic: true, IsLiteral: false, DeclaringType: { ContainsGenericParameters: false } owner }
        && UserAssemblies.IsApplication(owner) && !owner.Name.StartsWith('<');

    private static IEnumerable<Member> ListReachable(Member member)
    {
        if (member is Type type)
        {
            if (!UserAssemblies.IsApplication(type)) return type.GenericTypeArguments;
            return [.. type.GetMethods(Declared), .. type.GetConstructors(Declared), type.BaseType ?? typeof(object)];
        }

        if (member is not MethodBase { DeclaringType: { } owner } method) return [];
        IEnumerable<Member> types = method is ConstructorInfo ? [owner] : method.GetGenericArguments();
        return UserAssemblies.IsApplication(owner) ? types.Concat(ReadOperands(method)) : types;
    }

    /// <summary>Returns the fields, methods and types that a method's body names.</summary>
    private static IEnumerable<Member> ReadOperands(MethodBase method)
    {
        var code = TryLoad(() => method.GetMethodBody()?.GetILAsByteArray()) ?? [];
        var typeArguments = method.DeclaringType?.GetGenericArguments();
        var methodArguments = method.IsGenericMethod ? method.GetGenericArguments() : null;
        for (var offset = 0; offset < code.Length;)
        {
            var isTwoByteOpCode = code[offset] == OpCodes.Prefix1.Value;
            var operand = s_operands[isTwoByteOpCode ? BinaryPrimitives.ReadInt16BigEndian(code.AsSpan(offset)) : code[offset]];
            offset += isTwoByteOpCode ? 2 : 1;
            if (operand is OperandType.InlineField or OperandType.InlineMethod or OperandType.InlineTok)
            {
                var token = BinaryPrimitives.ReadInt32LittleEndian(code.AsSpan(offset));
                if (TryLoad(() => method.Module.ResolveMember(token, typeArguments, methodArguments)) is { } member) yield return member;
            }

            offset += GetSize(operand, code.AsSpan(offset));
        }
    }

    private static int GetSize(OperandType operand, ReadOnlySpan<byte> bytes) => operand switch
    {
        OperandType.InlineNone => 0,
        OperandType.ShortInlineBrTarget or OperandType.ShortInlineI or OperandType.ShortInlineVar => 1,
        OperandType.InlineVar => 2,
        OperandType.InlineI8 or OperandType.InlineR => 8,
        OperandType.InlineSwitch => 4 + (4 * BinaryPrimitives.ReadInt32LittleEndian(bytes)),
        _ => 4,
    };

    /// <summary>Returns null if loading fails, because code that never runs can refer to an assembly or a member that is missing.</summary>
    private static T? TryLoad<T>(Func<T?> load)
        where T : class
    {
        try
        {
            return load();
        }
        catch (Exception error) when (error is IOException or TypeLoadException or MissingMemberException or BadImageFormatException
            or ArgumentException or InvalidOperationException)
        {
            return null;
        }
    }
}
